// The libraries in this binary. The build generates the definition with bill_of_materials.py.

#ifndef HOLDFAST_CLI_SECURITY_BILL_OF_MATERIALS_H_
#define HOLDFAST_CLI_SECURITY_BILL_OF_MATERIALS_H_

namespace holdfast {

// A JSON array of CycloneDX components.
const char* LinkedLibrariesJson();

}  // namespace holdfast

#endif  // HOLDFAST_CLI_SECURITY_BILL_OF_MATERIALS_H_
