#include "cli/apply/yaml/yaml_writer.h"

#include <yaml.h>

#include <cstddef>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "base/check.h"
#include "base/printable.h"
#include "base/utf8.h"

namespace holdfast {
namespace {

// Whether a YAML tool might turn the text into another one, as with 007, 1e3 and no.
bool NeedsYamlQuotes(const std::string& text) {
  if (text.empty() || Printable(text) != text) return true;
  if (text == "true" || text == "false" || text == "0") return false;
  for (const char* const word : {"null", "true", "false", "yes", "no", "on", "off", "y", "n"}) {
    if (absl::EqualsIgnoreCase(text, word)) return true;
  }
  if (absl::ascii_isalpha(static_cast<unsigned char>(text[0]))) return false;
  const bool is_integer = text.find_first_not_of("0123456789") == std::string::npos;
  const bool has_unit = text.find_last_of("smhdB") == text.size() - 1;
  return text[0] < '1' || text[0] > '9' || text.size() > 15 || !(is_integer || has_unit);
}

class YamlTreeWriter {
 public:
  explicit YamlTreeWriter(std::string* out) {
    CHECK(yaml_emitter_initialize(&emitter_) == 1);
    yaml_emitter_set_output(&emitter_, Append, out);
    yaml_emitter_set_unicode(&emitter_, 1);
    yaml_emitter_set_width(&emitter_, -1);
  }
  ~YamlTreeWriter() { yaml_emitter_delete(&emitter_); }
  YamlTreeWriter(const YamlTreeWriter&) = delete;
  YamlTreeWriter& operator=(const YamlTreeWriter&) = delete;

  void WriteDocument(const YamlNode& root) {
    Emit(yaml_stream_start_event_initialize(&event_, YAML_UTF8_ENCODING));
    Emit(yaml_document_start_event_initialize(&event_, nullptr, nullptr, nullptr, 1));
    WriteNode(root);
    Emit(yaml_document_end_event_initialize(&event_, 1));
    Emit(yaml_stream_end_event_initialize(&event_));
  }

 private:
  static int Append(void* out, unsigned char* bytes, size_t size) {
    static_cast<std::string*>(out)->append(reinterpret_cast<const char*>(bytes), size);
    return 1;
  }

  void Emit(int initialized) {
    CHECK(initialized == 1 && yaml_emitter_emit(&emitter_, &event_) == 1);
  }

  void WriteScalar(const std::string& text, yaml_scalar_style_t style, const char* tag = nullptr) {
    const int implicit = tag == nullptr ? 1 : 0;
    Emit(yaml_scalar_event_initialize(&event_, nullptr, reinterpret_cast<const yaml_char_t*>(tag),
                                      reinterpret_cast<const yaml_char_t*>(text.data()),
                                      static_cast<int>(text.size()), implicit, implicit, style));
  }

  void WriteText(const std::string& text) {
    if (!IsUtf8(text)) {
      return WriteScalar(absl::Base64Escape(text), YAML_ANY_SCALAR_STYLE,
                         "tag:yaml.org,2002:binary");
    }
    if (!NeedsYamlQuotes(text)) return WriteScalar(text, YAML_ANY_SCALAR_STYLE);
    WriteScalar(text, Printable(text) == text ? YAML_SINGLE_QUOTED_SCALAR_STYLE
                                              : YAML_DOUBLE_QUOTED_SCALAR_STYLE);
  }

  void WriteNode(const YamlNode& node) {
    if (node.kind == YamlNode::Kind::kNull) return WriteScalar("null", YAML_PLAIN_SCALAR_STYLE);
    if (node.kind == YamlNode::Kind::kScalar) return WriteText(node.text);
    if (node.kind == YamlNode::Kind::kList) {
      Emit(yaml_sequence_start_event_initialize(&event_, nullptr, nullptr, 1,
                                                YAML_BLOCK_SEQUENCE_STYLE));
      for (const YamlNode& child : node.children) WriteNode(child);
      return Emit(yaml_sequence_end_event_initialize(&event_));
    }
    const auto style = node.secret.has_value() ? YAML_FLOW_MAPPING_STYLE : YAML_BLOCK_MAPPING_STYLE;
    Emit(yaml_mapping_start_event_initialize(&event_, nullptr, nullptr, 1, style));
    for (const YamlNode& child : node.children) {
      WriteText(child.key);
      WriteNode(child);
    }
    Emit(yaml_mapping_end_event_initialize(&event_));
  }

  yaml_emitter_t emitter_ = {};
  yaml_event_t event_ = {};
};

}  // namespace

std::string WriteYaml(const YamlNode& root) {
  std::string text;
  YamlTreeWriter(&text).WriteDocument(root);
  // libyaml leaves bidirectional overrides. They are in double quotes, where JSON's escapes work.
  return PrintableJson(text);
}

}  // namespace holdfast
