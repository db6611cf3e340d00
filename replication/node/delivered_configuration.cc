#include "replication/node/delivered_configuration.h"

#include <memory>
#include <string>
#include <string_view>

#include "replication/raft/config_changer.h"
#include "replication/raft/configuration.h"

namespace holdfast {

void DeliveredConfiguration::Clear() {
  configuration_ = raft::Configuration();
  changed_at_ = ignored_through_ = LogIndex();
}

void DeliveredConfiguration::ForceAlone(LogIndex through) {
  configuration_ = raft::Configuration();
  configuration_.voters = {self_};
  ignored_through_ = through;
}

bool DeliveredConfiguration::Apply(raft::Entry* entry, raft::Core* core) {
  const auto change = raft::DecodeConfigChange(
      entry->data == nullptr ? std::string_view() : std::string_view(*entry->data));
  if (!change.has_value()) return false;
  if (entry->index > ignored_through_) configuration_ = core->ApplyConfigChange(*change);
  changed_at_ = entry->index;
  entry->data = std::make_shared<const std::string>(raft::EncodeConfiguration(configuration_));
  return true;
}

bool DeliveredConfiguration::HasSelf() const { return raft::IsMember(configuration_, self_); }

bool DeliveredConfiguration::IsAlone() const {
  return configuration_.voters.size() == 1 && configuration_.voters[0] == self_ &&
         configuration_.voters_outgoing.empty() && configuration_.learners.empty();
}

}  // namespace holdfast
