// The text of docs/openapi.json. The build generates the definition.

#ifndef HOLDFAST_SERVER_FRONTEND_JSON_OPENAPI_FILE_H_
#define HOLDFAST_SERVER_FRONTEND_JSON_OPENAPI_FILE_H_

#include <string_view>

namespace holdfast {

// The result is constant, and valid until the process ends.
std::string_view OpenApiFile();

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_FRONTEND_JSON_OPENAPI_FILE_H_
