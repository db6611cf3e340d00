// The feature level that each command needs. Internal to server/engine/codec.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_COMMAND_LEVELS_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_COMMAND_LEVELS_H_

#include "queue/model/command.h"
#include "queue/model/feature_level.h"

namespace holdfast {

// The lowest level whose replicas can read the command.
FeatureLevel LevelNeededBy(const Command& command);
FeatureLevel LevelOfIdentity(const RequestIdentity& request);

// The two parts of FitToLevel. Each returns false if this kind of command has nothing to drop.
//
// Removes the options that `level` lacks from a command that leaves them at their defaults.
bool DropUnknownOptions(FeatureLevel level, CommandBody* body);
// Removes what kLevelOfSwitches adds to older commands, which then act as they used to. A resume
// that ends only holds stays, because it would otherwise end a pause.
bool DropSafeDefaults(FeatureLevel level, Command* command);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_COMMAND_LEVELS_H_
