// Why a request was refused, for the log: the protocol's own replies are one word.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_FRONTEND_BEANSTALK_REFUSAL_H_
#define HOLDFAST_SERVER_FRONTEND_BEANSTALK_REFUSAL_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "server/frontend/beanstalk/request.h"

namespace holdfast::beanstalk {

// "BAD_FORMAT for \"watch -a\": a tube's name does not begin with '-'". What the client sent is
// escaped, and cut off after 80 bytes. REQUIRES: a flaw that FlawWord has a word for.
std::string WhyRefused(const Request& request, uint32_t job_bytes_max);

// The command as a client writes it: "peek-ready".
std::string_view NameOfVerb(Verb verb);

}  // namespace holdfast::beanstalk

#endif  // HOLDFAST_SERVER_FRONTEND_BEANSTALK_REFUSAL_H_
