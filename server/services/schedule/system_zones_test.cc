#include "server/services/schedule/system_zones.h"

#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <string_view>

#include "gtest/gtest.h"
#include "server/services/schedule/zone_data.h"

namespace holdfast {
namespace {

// Returns a new folder with these files.
std::string MakeZoneFolder(const std::map<std::string, std::string>& files) {
  const std::filesystem::path folder = testing::TempDir() + "/zoneinfo";
  std::filesystem::remove_all(folder);
  for (const auto& [name, bytes] : files) {
    std::filesystem::create_directories((folder / name).parent_path());
    std::ofstream(folder / name, std::ios::binary) << bytes;
  }
  return folder;
}

TEST(SystemZones, OnlyALaterReleaseIsRead) {
  const std::string tzif(EmbeddedZones()[0].tzif);
  const std::string own(EmbeddedZonesVersion());
  const auto read = [&tzif](const std::string& version) {
    return ReadNewerZones(
        MakeZoneFolder({{"tzdata.zi", "# version " + version + "\n"}, {"Asia/Tokyo", tzif}}));
  };
  for (const char* version : {"2025b", "unknown", "", "9", "2999"}) {
    EXPECT_TRUE(read(version).tzif_by_key.empty()) << version;
  }
  EXPECT_TRUE(read(own).tzif_by_key.empty());
  EXPECT_TRUE(read(own + "-dirty").tzif_by_key.empty());
  EXPECT_EQ(read("2999a-dirty").release, "2999a");
  EXPECT_EQ(read("2999a").tzif_by_key.at("asia/tokyo"), tzif);
  EXPECT_TRUE(ReadNewerZones(MakeZoneFolder({})).tzif_by_key.empty());
}

TEST(SystemZones, DamagedFilesAreLeftOutAndLinksAreFollowed) {
  const std::string tzif(EmbeddedZones()[0].tzif);
  std::string huge_count = tzif;
  huge_count[32] = '\x7f';
  const SystemZones zones = ReadNewerZones(
      MakeZoneFolder({{"tzdata.zi", "# version 2999a\nL America/Vancouver Canada/Pacific\n"},
                      {"America/Vancouver", tzif},
                      {"Asia/Tokyo", huge_count},
                      {"Europe/Berlin", ""},
                      {"Europe/Paris/folder", tzif},
                      {"Mars/Olympus", tzif}}));
  const std::map<std::string, std::string> expected = {{"america/vancouver", tzif},
                                                       {"canada/pacific", tzif}};
  EXPECT_EQ(zones.tzif_by_key, expected);
}

TEST(SystemZones, RealFilesAreWholeAndTheirPrefixesAreNot) {
  for (const EmbeddedZone& zone : EmbeddedZones()) EXPECT_TRUE(IsWholeTzif(zone.tzif)) << zone.name;
  const std::string_view tzif = EmbeddedZones()[0].tzif;
  for (size_t size = 0; size < tzif.size(); ++size) EXPECT_FALSE(IsWholeTzif(tzif.substr(0, size)));
}

}  // namespace
}  // namespace holdfast
