// Prints a contract's golden file, followed by the lines of the package that it lacks. It never
// drops a line, so contract_test still fails for anything that was removed or changed.

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>

#include <fstream>
#include <iostream>
#include <set>
#include <string>
#include <vector>

#include "proto/contract.h"

int main(int argc, char** argv) {
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  if (arguments.size() != 3) {
    std::cerr << "usage: contract_append PACKAGE DESCRIPTOR_SET GOLDEN\n";
    return 2;
  }
  std::ifstream descriptors(arguments[1], std::ios::binary);
  std::ifstream golden(arguments[2]);
  google::protobuf::FileDescriptorSet set;
  if (!descriptors || !golden || !set.ParseFromIstream(&descriptors)) {
    std::cerr << "could not read " << arguments[1] << " and " << arguments[2] << "\n";
    return 1;
  }
  std::set<std::string> known;
  for (std::string line; std::getline(golden, line);) {
    std::cout << line << "\n";
    known.insert(line);
  }
  google::protobuf::DescriptorPool pool;
  for (const google::protobuf::FileDescriptorProto& proto : set.file()) {
    const google::protobuf::FileDescriptor* const file = pool.BuildFile(proto);
    if (file == nullptr) return 1;  // The pool has logged the reason.
    if (file->package() != arguments[0]) continue;
    for (const std::string& line : holdfast::ContractLines(*file)) {
      if (!known.contains(line)) std::cout << line << "\n";
    }
  }
  return 0;
}
