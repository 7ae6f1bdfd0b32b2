namespace Gache.Repository.Tests;

/// <summary>A <c>dotnet</c> for tests of <c>./gache</c>. Its "build" makes programs that print their path and their arguments.</summary>
/// <remarks>
/// Files beside it change what it does: <c>no-sdk</c>, <c>slow</c> until <c>go</c>, <c>offline</c>, <c>broken</c> with the error text.
/// It counts its calls in <c>builds</c>, and notes their arguments in <c>calls</c>.
/// </remarks>
internal static class FakeSdk
{
    public const string Dotnet = """
        #!/bin/bash
        here=$(dirname "$(readlink -f "$0")")
        [[ $1 == --version ]] && { [[ -e $here/no-sdk ]] && exit 145; echo 11.0.100; exit; }
        [[ $1 == --list-runtimes ]] && exit
        [[ $1 == --list-sdks ]] && { echo '11.0.100 [/the sdks]'; exit; }
        echo "$*" >>"$here/calls"
        [[ $1 == exec ]] && exit
        project=${2##*/} all=" $* "
        while [[ $# -gt 0 ]]; do [[ $1 == -o ]] && out=$2; shift; done
        if [[ ! -w $HOME ]]; then echo 'no home'; exit 1; fi
        echo building | tee -a "$here/builds"
        while [[ -e $here/slow && ! -e $here/go ]]; do /bin/sleep 0.02; done
        [[ -e $here/offline && $all == *' -p:GacheCode='* ]] && { echo 'error NU1301: Unable to load the service index'; exit 1; }
        [[ -e $here/broken ]] && { cat "$here/broken"; exit 1; }
        mkdir -p "$out"
        if [[ $project == Gache.Bench.csproj ]]; then
            printf '#!/bin/bash\necho "bench|$PWD|$*|$$"\nexit 5\n' >"$out/gache-bench"
            chmod +x "$out/gache-bench"
            exit
        fi
        cat >"$out/gache" <<END
        #!/bin/bash
        if [[ \${1:-} == --version ]]; then exit; fi
        if [[ \${1:-} == completion || \${1:-} == help ]]; then echo "\$*"; exit; fi
        if [[ \${1:-} == --built-with ]]; then echo '$all'; exit; fi
        echo "\$PWD|\$*|\$\$"
        if [[ \${1:-} == --stay ]]; then read -r _; fi
        exit 3
        END
        chmod +x "$out/gache"
        """;
}
