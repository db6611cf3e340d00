"""Completion for bash, zsh and fish.

Each script follows the typed words down the tree of commands. It then offers that command's flags
after a dash, and otherwise its subcommands or the names of files.
"""

from tools.packaging.commands import Command


def _lookup(commands: list[Command]) -> str:
    """A function for bash and zsh that sets `flags` and `subcommands` from the typed words."""
    cases = "".join(
        f"      ' {each.name}') flags='{' '.join(each.flags)}'"
        f" subcommands='{' '.join(each.subcommands)}' ;;\n"
        for each in commands
    )
    return f"""_holdfast_lookup() {{
  local found= word
  for word in holdfast "$@"; do
    case "$found $word" in
{cases}      *) continue ;;
    esac
    found="$found $word"
  done
}}
"""


def bash(commands: list[Command]) -> str:
    """The script for bash."""
    return _lookup(commands) + """_holdfast() {
  local flags subcommands current=${COMP_WORDS[COMP_CWORD]}
  _holdfast_lookup "${COMP_WORDS[@]:1:COMP_CWORD-1}"
  local offered=$subcommands
  [[ $current == -* ]] && offered=$flags
  mapfile -t COMPREPLY < <(compgen -W "$offered" -- "$current")
}
complete -o default -F _holdfast holdfast
"""


def zsh(commands: list[Command]) -> str:
    """The script for zsh."""
    return "#compdef holdfast\n" + _lookup(commands) + """local flags subcommands
_holdfast_lookup "${(@)words[2,CURRENT-1]}"
if [[ $words[CURRENT] == -* ]]; then
  compadd -- ${=flags}
elif [[ -n $subcommands ]]; then
  compadd -- ${=subcommands}
else
  _files
fi
"""


def fish(commands: list[Command]) -> str:
    """The script for fish."""
    names = " ".join(f"'{each.name}'" for each in commands)
    script = f"""function __holdfast_is
    set -l found holdfast
    for word in (commandline -opc)
        contains -- "$found $word" {names}; and set found "$found $word"
    end
    test "$found" = "$argv"
end
"""
    for each in commands:
        start = f"complete -c holdfast -n '__holdfast_is {each.name}'"
        if each.subcommands:
            script += f"{start} -f -a '{' '.join(each.subcommands)}'\n"
        script += "".join(f"{start} -l {flag[2:]}\n" for flag in each.flags)
    return script
