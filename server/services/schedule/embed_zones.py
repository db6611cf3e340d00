"""Prints the definitions of zone_data.h, from the folder of the tzdata.zi that is the argument."""

import pathlib
import sys


def zone_names(source: list[str]) -> list[str]:
    """The zones ("Z NAME ...") and links ("L TARGET NAME") in the lines of tzdata.zi."""
    rows = [line.split() for line in source if line.startswith(("Z ", "L "))]
    names = {row[1] if row[0] == "Z" else row[2] for row in rows}
    return sorted(names - {"Factory"}, key=str.lower)


def main() -> None:
    folder = pathlib.Path(sys.argv[1]).parent
    source = (folder / "tzdata.zi").read_text().splitlines()
    print('#include "server/services/schedule/zone_data.h"\nnamespace holdfast {')
    constants: dict[bytes, str] = {}
    rows = []
    for name in zone_names(source):
        data = (folder / name).read_bytes()
        if data not in constants:
            constants[data] = f"kZone{len(constants)}"
            escaped = "".join(f"\\{byte:o}" for byte in data)
            print(f'constexpr std::string_view {constants[data]}("{escaped}", {len(data)});')
        rows.append(f'{{"{name.lower()}", "{name}", {constants[data]}}},')
    print("constexpr EmbeddedZone kZones[] = {", *rows, "};", sep="\n")
    print("std::span<const EmbeddedZone> EmbeddedZones() { return kZones; }")
    print(f'std::string_view EmbeddedZonesVersion() {{ return "{source[0].split()[-1]}"; }}\n}}')


if __name__ == "__main__":
    main()
