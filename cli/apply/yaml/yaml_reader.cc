#include "cli/apply/yaml/yaml_reader.h"

#include <yaml.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "base/text_lines.h"
#include "base/utf8.h"

namespace holdfast {
namespace {

// The code of the \uXXXX at `at`, or 0.
uint32_t JsonEscapeAt(const std::string& text, size_t at) {
  uint32_t code = 0;
  const bool is_escape = at + 6 <= text.size() && text.compare(at, 2, "\\u") == 0;
  return is_escape && absl::SimpleHexAtoi(text.substr(at + 2, 4), &code) ? code : 0;
}

// JSON escapes an emoji as a surrogate pair, which libyaml refuses.
std::string JoinJsonSurrogates(const std::string& text) {
  std::string joined;
  for (size_t at = 0; at < text.size();) {
    const uint32_t high = JsonEscapeAt(text, at) - 0xd800;
    const uint32_t low = JsonEscapeAt(text, at + 6) - 0xdc00;
    if (high < 0x400 && low < 0x400) {
      AppendUtf8(0x10000 + (high << 10) + low, &joined);
      at += 12;
    } else {
      const size_t size = text[at] == '\\' ? 2 : 1;
      joined.append(text, at, size);
      at += size;
    }
  }
  return joined;
}

// UTF-8 with LF after each line.
absl::StatusOr<std::string> DecodeYamlText(std::string_view bytes, const std::string& name) {
  const auto read = [&bytes](char* to, size_t size) -> absl::StatusOr<size_t> {
    const size_t copied = bytes.copy(to, size);
    bytes.remove_prefix(copied);
    return copied;
  };
  TextLines lines(read, TextLines::Form::kText, 2 * bytes.size() + 1);
  std::string text;
  std::string line;
  for (size_t number = 1;; ++number) {
    const absl::StatusOr<bool> more = lines.Next(&line);
    if (!more.ok()) {
      return absl::InvalidArgumentError(
          absl::StrCat(name, ":", number, ": ", more.status().message()));
    }
    if (!*more) break;
    if (!IsUtf8(line) || line.find('\0') != std::string::npos) {
      return absl::InvalidArgumentError(absl::StrCat(
          name, ":", number, ": the encoding is unknown or damaged. Save the file as UTF-8"));
    }
    absl::StrAppend(&text, line, "\n");
  }
  if (absl::StartsWith(absl::StripLeadingAsciiWhitespace(text), "{"))
    return JoinJsonSurrogates(text);
  return text;
}

// Explains the usual causes of libyaml's errors.
std::string YamlSyntaxHint(const std::string& text, size_t number) {
  size_t begin = 0;
  for (size_t at = 1; at < number && begin < text.size(); ++at) begin = text.find('\n', begin) + 1;
  const std::string line = text.substr(begin, text.find('\n', begin) - begin);
  if (line.find('\t') < line.find_first_not_of(" \t-")) return ". Indent with spaces, not tabs";
  if (absl::StrContains(line, "\xc2\xa0")) return ". The line has a no-break space";
  if (absl::StrContains(line, ": *") || absl::StrContains(line, ": @")) {
    return ". Put a value that starts with * or @ in quotes";
  }
  const absl::string_view words = absl::StripLeadingAsciiWhitespace(line);
  if (absl::StartsWith(words, "```")) return ". Remove the line with ```, which is Markdown";
  // These two begin a text that runs on, so libyaml fails on one of the next lines.
  size_t earlier = 0;
  for (const absl::string_view each :
       absl::StrSplit(absl::string_view(text.data(), begin + line.size()), '\n')) {
    if (++earlier + 3 < number) continue;
    if (absl::StrContains(each, ":\xc2\xa0"))
      return absl::StrCat(". Line ", earlier, " has a no-break space after a colon");
    if (absl::StartsWith(absl::StripLeadingAsciiWhitespace(each), "//"))
      return absl::StrCat(". Line ", earlier, " starts with //, but a comment starts with #");
  }
  return "";
}

std::string YamlCharsText(const yaml_char_t* chars) {
  return chars == nullptr ? "" : reinterpret_cast<const char*>(chars);
}

// Builds trees from events. libyaml's own loader has no bounds and accepts duplicate keys.
class YamlTreeReader {
 public:
  YamlTreeReader(std::string text, std::shared_ptr<const std::string> file, size_t bytes_max)
      : text_(std::move(text)), file_(std::move(file)), bytes_left_(bytes_max) {
    CHECK(yaml_parser_initialize(&parser_) == 1);
    yaml_parser_set_input_string(&parser_, reinterpret_cast<const unsigned char*>(text_.data()),
                                 text_.size());
  }
  ~YamlTreeReader() {
    yaml_event_delete(&event_);
    yaml_parser_delete(&parser_);
  }
  YamlTreeReader(const YamlTreeReader&) = delete;
  YamlTreeReader& operator=(const YamlTreeReader&) = delete;

  absl::StatusOr<std::vector<YamlNode>> ReadDocuments() {
    std::vector<YamlNode> documents;
    while (event_.type != YAML_STREAM_END_EVENT) {
      RETURN_IF_ERROR(Advance());
      if (event_.type != YAML_DOCUMENT_START_EVENT) continue;
      anchors_.clear();
      RETURN_IF_ERROR(Advance());
      ASSIGN_OR_RETURN(YamlNode document, ReadNode(0));
      documents.push_back(std::move(document));
    }
    return documents;
  }

 private:
  using Kind = YamlNode::Kind;

  YamlNode Here() const { return {.file = file_, .line = event_.start_mark.line + 1}; }

  absl::Status Advance() {
    yaml_event_delete(&event_);
    if (yaml_parser_parse(&parser_, &event_) == 1) return absl::OkStatus();
    YamlNode place = {.file = file_, .line = parser_.problem_mark.line + 1};
    if (parser_.error == YAML_READER_ERROR) {
      const std::string before = text_.substr(0, parser_.problem_offset);
      place.line = static_cast<size_t>(std::count(before.begin(), before.end(), '\n')) + 1;
    }
    std::string why = parser_.problem == nullptr ? "out of memory" : parser_.problem;
    if (parser_.context != nullptr && parser_.context_mark.line + 1 != place.line) {
      absl::StrAppend(&why, " ", parser_.context, " from line ", parser_.context_mark.line + 1);
    }
    return place.Error(absl::StrCat("invalid YAML: ", why, YamlSyntaxHint(text_, place.line)));
  }

  // Counts a tree against the bounds. Call it before making a copy.
  absl::Status Charge(const YamlNode& node, int depth) {
    if (depth > kYamlDepthMax) {
      return Here().Error(absl::StrCat("nested more than ", kYamlDepthMax, " levels deep"));
    }
    const size_t bytes = sizeof(node) + node.key.size() + node.text.size();
    if (bytes > bytes_left_) return Here().Error("the file is too large with its aliases expanded");
    bytes_left_ -= bytes;
    for (const YamlNode& child : node.children) RETURN_IF_ERROR(Charge(child, depth + 1));
    return absl::OkStatus();
  }

  // Reads the node that starts with the current event.
  absl::StatusOr<YamlNode> ReadNode(int depth) {
    if (event_.type == YAML_ALIAS_EVENT) return ReadAlias(depth);
    YamlNode node = Here();
    std::string anchor;
    std::string tag;
    const auto begin = [&](Kind kind, const auto& data) {
      node.kind = kind;
      anchor = YamlCharsText(data.anchor);
      tag = YamlCharsText(data.tag);
    };
    if (event_.type == YAML_SCALAR_EVENT) begin(Kind::kScalar, event_.data.scalar);
    if (event_.type == YAML_SEQUENCE_START_EVENT) begin(Kind::kList, event_.data.sequence_start);
    if (event_.type == YAML_MAPPING_START_EVENT) begin(Kind::kMap, event_.data.mapping_start);
    if (!tag.empty() && !tag.starts_with("tag:yaml.org,2002:")) {
      return node.Error("unknown tag. Put a value that starts with ! in quotes");
    }
    if (node.kind == Kind::kScalar) RETURN_IF_ERROR(ReadScalar(tag, &node));
    RETURN_IF_ERROR(Charge(node, depth));
    if (node.kind == Kind::kList) RETURN_IF_ERROR(ReadItems(depth + 1, &node));
    if (node.kind == Kind::kMap) RETURN_IF_ERROR(ReadEntries(depth + 1, &node));
    if (!anchor.empty()) {
      RETURN_IF_ERROR(Charge(node, depth));
      anchors_[anchor] = node;
    }
    return node;
  }

  // An anchor counts only after its node has ended, so there are no cycles.
  absl::StatusOr<YamlNode> ReadAlias(int depth) {
    const auto found = anchors_.find(YamlCharsText(event_.data.alias.anchor));
    if (found == anchors_.end())
      return Here().Error("the alias has no earlier anchor in this document");
    RETURN_IF_ERROR(Charge(found->second, depth));
    return found->second;
  }

  bool IsAtPlainScalar() const {
    return event_.type == YAML_SCALAR_EVENT && event_.data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
  }

  absl::Status ReadScalar(const std::string& tag, YamlNode* node) const {
    const std::string text(reinterpret_cast<const char*>(event_.data.scalar.value),
                           event_.data.scalar.length);
    node->text = text;
    if (tag.ends_with(":binary") && !absl::Base64Unescape(text, &node->text)) {
      return node->Error("!!binary needs base64");
    }
    if (!tag.empty() || !IsAtPlainScalar()) return absl::OkStatus();
    if (text.starts_with("\xc2\xa0")) return node->Error("replace the no-break spaces with spaces");
    if (text.starts_with("\u201c") || text.starts_with("\u2018")) {
      return node->Error("replace the curly quotes with straight ones");
    }
    if (text.empty() || text == "~" || absl::EqualsIgnoreCase(text, "null"))
      node->kind = Kind::kNull;
    return absl::OkStatus();
  }

  absl::Status ReadItems(int depth, YamlNode* list) {
    while (true) {
      RETURN_IF_ERROR(Advance());
      if (event_.type == YAML_SEQUENCE_END_EVENT) return absl::OkStatus();
      ASSIGN_OR_RETURN(YamlNode item, ReadNode(depth));
      list->children.push_back(std::move(item));
    }
  }

  absl::Status ReadEntries(int depth, YamlNode* map) {
    std::map<std::string, size_t> lines;
    YamlNode merged = YamlNode::Map();
    while (true) {
      RETURN_IF_ERROR(Advance());
      if (event_.type == YAML_MAPPING_END_EVENT) return Merge(&merged, &lines, map);
      const bool is_plain = IsAtPlainScalar();
      ASSIGN_OR_RETURN(const YamlNode key, ReadNode(depth));
      if (key.kind == Kind::kList || key.kind == Kind::kMap) return key.Error("a key must be text");
      bytes_left_ += sizeof(key);  // The tree keeps only its text.
      RETURN_IF_ERROR(Advance());
      ASSIGN_OR_RETURN(YamlNode value, ReadNode(depth));
      value.key = key.text;
      value.line = key.line;
      if (!lines.emplace(key.text, key.line).second) {
        return value.Error(absl::StrCat("duplicate key, also on line ", lines[key.text]));
      }
      (is_plain && key.text == "<<" ? merged : map->children.emplace_back()) = std::move(value);
    }
  }

  // The map's own keys win, and then those of earlier sources.
  static absl::Status Merge(YamlNode* source, std::map<std::string, size_t>* lines, YamlNode* map) {
    if (source->kind != Kind::kMap && source->kind != Kind::kList) {
      return source->Error("<< needs a map or a list of maps, as in '<<: *name'");
    }
    for (YamlNode& child : source->children) {
      if (source->kind == Kind::kList) {
        RETURN_IF_ERROR(Merge(&child, lines, map));
      } else if (lines->emplace(child.key, child.line).second) {
        map->children.push_back(std::move(child));
      }
    }
    return absl::OkStatus();
  }

  const std::string text_;
  const std::shared_ptr<const std::string> file_;
  size_t bytes_left_;
  yaml_parser_t parser_ = {};
  yaml_event_t event_ = {};
  std::map<std::string, YamlNode> anchors_;
};

}  // namespace

absl::StatusOr<std::vector<YamlNode>> ReadYaml(std::string_view bytes, const std::string& name,
                                               size_t tree_bytes_max) {
  ASSIGN_OR_RETURN(std::string text, DecodeYamlText(bytes, name));
  return YamlTreeReader(std::move(text), std::make_shared<const std::string>(name), tree_bytes_max)
      .ReadDocuments();
}

}  // namespace holdfast
