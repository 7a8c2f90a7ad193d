/**
 * Shell completion scripts for etcdctl. Each calls `etcdctl __complete` with the arguments typed so
 * far; see completion.ts for the output format.
 */

const bash = `# bash completion for etcdctl                              -*- shell-script -*-

__etcdctl_debug()
{
    if [[ -n \${BASH_COMP_DEBUG_FILE:-} ]]; then
        echo "$*" >> "$BASH_COMP_DEBUG_FILE"
    fi
}

__etcdctl_complete()
{
    local line=\${COMP_LINE#*"\${COMP_WORDS[0]}"} rest word words=() answer directive candidate value i
    # Bash also breaks words at = and :, as in --endpoints=localhost:2379: these are put together again.
    for ((i = 1; i <= COMP_CWORD; i++)); do
        word=\${COMP_WORDS[i]}
        rest=\${line#"\${line%%[![:space:]]*}"}
        if ((i > 1)) && [[ -n $word && $rest == "$line" && $line == "$word"* ]]; then
            words[\${#words[@]} - 1]+=$word
        else
            words+=("$word")
        fi
        line=\${rest#"$word"}
    done
    word=\${words[\${#words[@]} - 1]}
    value=$word
    [[ $word == -*=* ]] && value=\${word#*=}
    # The line break before it makes the directive one of its own where there are no candidates.
    answer=$'\\n'$("\${COMP_WORDS[0]}" __complete "\${words[@]}" 2>/dev/null) || return
    directive=\${answer##*$'\\n':}
    answer=\${answer%$'\\n':*}
    __etcdctl_debug "current=$word directive=$directive"
    COMPREPLY=()
    while IFS=$'\\t' read -r candidate _; do
        [[ -n $candidate && $candidate == "$value"* ]] && COMPREPLY+=("$candidate")
    done <<< "$answer"
    if [[ \${#COMPREPLY[@]} -eq 0 && $directive != 4 ]]; then
        compopt -o default
    fi
}

complete -F __etcdctl_complete etcdctl
`;

const zsh = `#compdef etcdctl
# zsh completion for etcdctl                              -*- shell-script -*-

_etcdctl()
{
    local -a lines candidates
    local line directive
    lines=("\${(@f)$(\${words[1]} __complete "\${(@)words[2,CURRENT]}" 2>/dev/null)}")
    # The candidates are for the value of --flag=value.
    [[ \${words[CURRENT]} == -*=* ]] && compset -P '*='
    for line in $lines; do
        if [[ $line == :* ]]; then
            directive=\${line#:}
        elif [[ $line == *$'\\t'* ]]; then
            candidates+=("\${\${line%%$'\\t'*}//:/\\\\:}:\${line#*$'\\t'}")
        elif [[ -n $line ]]; then
            candidates+=("\${line//:/\\\\:}")
        fi
    done
    if (( \${#candidates} > 0 )); then
        _describe 'etcdctl' candidates
    elif [[ $directive != 4 ]]; then
        _files
    fi
}

if [ "\${funcstack[1]}" = "_etcdctl" ]; then
    _etcdctl "$@"
else
    compdef _etcdctl etcdctl
fi
`;

const fish = `# fish completion for etcdctl                              -*- shell-script -*-

function __etcdctl_complete
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    # The candidates are for the value of --flag=value.
    set -l flag (string match -r -- '^-[^=]*=' "$current")
    set -l value (string replace -r -- '^-[^=]*=' '' "$current")
    set -l answer ($words[1] __complete $words[2..-1] "$current" 2>/dev/null)
    set -l candidates (string match -rv '^:' -- $answer)
    if test (count $candidates) -eq 0; and contains :0 $answer
        set candidates (__fish_complete_path "$value")
    end
    for candidate in $candidates
        printf '%s%s\\n' "$flag" $candidate
    end
end

complete -c etcdctl -f -a '(__etcdctl_complete)'
`;

const powershell = `# powershell completion for etcdctl                              -*- shell-script -*-

Register-ArgumentCompleter -Native -CommandName 'etcdctl' -ScriptBlock {
    param($WordToComplete, $CommandAst, $CursorPosition)
    $Words = @($CommandAst.CommandElements | ForEach-Object { $_.ToString() })
    $Before = @()
    if ($Words.Count -gt 1) { $Before = @($Words[1..($Words.Count - 1)]) }
    if ($WordToComplete -ne '' -and $Before.Count -gt 0) {
        $Before = @($Before | Select-Object -SkipLast 1)
    }
    & $Words[0] __complete @Before "$WordToComplete" 2>$null | ForEach-Object {
        if ($_ -notmatch '^:') {
            $Name, $Description = $_ -split "\`t", 2
            if ($Name -like "$WordToComplete*") {
                if (-not $Description) { $Description = $Name }
                [System.Management.Automation.CompletionResult]::new($Name, $Name, 'ParameterValue', $Description)
            }
        }
    }
}
`;

/** Completion scripts, keyed by shell name. */
export const completionScripts: ReadonlyMap<string, string> = new Map([
  ["bash", bash],
  ["zsh", zsh],
  ["fish", fish],
  ["powershell", powershell],
]);
