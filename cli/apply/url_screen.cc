#include "cli/apply/url_screen.h"

#include <utility>

#include "base/url.h"
#include "server/net/http_client/push_url.h"

namespace holdfast {
namespace {

// Empty if the URL comes from outside the file.
std::string SpelledTargetOf(const YamlNode& url) {
  const YamlNode* const hint = url.Find("keep");
  return DefaultNameOfUrl(hint == nullptr ? url.text : hint->text);
}

void ScreenValue(std::string shown, YamlNode* node) {
  node->secret = node->secret.value_or(node->text);
  node->kind = YamlNode::Kind::kScalar;
  node->text = std::move(shown);
  node->children.clear();
}

}  // namespace

UrlScreen::UrlScreen(const YamlNode& declared) {
  const YamlNode* const list = declared.Find("subscribers");
  for (size_t at = 0; list != nullptr && at < list->children.size(); ++at) {
    const YamlNode& item = list->children[at];
    if (const YamlNode* const name = item.Find("name")) spelled_.insert(name->text);
    const YamlNode* const url = item.Find("url");
    if (url == nullptr) continue;
    const std::string target = SpelledTargetOf(*url);
    spelled_.insert(target);
    if (target.empty()) external_.insert(at);
  }
}

std::string UrlScreen::Name(const std::string& name) const {
  return spelled_.contains(name) ? name : ShownUrl(name, UrlForm::kLabel);
}

YamlNode UrlScreen::Section(YamlNode written) const {
  for (YamlNode& list : written.children) {
    for (size_t at = 0; list.key == "subscribers" && at < list.children.size(); ++at) {
      for (YamlNode& value : list.children[at].children) {
        if (value.key == "name") ScreenValue(Name(value.text), &value);
        if (value.key != "url") continue;
        const std::string target = SpelledTargetOf(value);
        const std::string shown = external_.contains(at) ? "(secret)" : Name(target);
        if (shown != target) ScreenValue(shown, &value);
      }
    }
  }
  return written;
}

}  // namespace holdfast
