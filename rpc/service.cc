#include "rpc/service.h"

#include <functional>
#include <string>
#include <string_view>
#include <utility>

namespace holdfast::rpc {

void Service::ServeStream(std::string_view method, std::function<void(Call*)> start) {
  Add(method, nullptr, nullptr,
      [start = std::move(start)](Call* call, const Message*, Message*) { start(call); });
}

void Service::Add(std::string_view method, const Message* request, const Message* response,
                  std::function<void(Call*, const Message*, Message*)> handler) {
  methods_.push_back({.path = "/" + name_ + "/" + std::string(method),
                      .audience = audience_,
                      .request = request,
                      .response = response,
                      .handler = std::move(handler)});
}

}  // namespace holdfast::rpc
