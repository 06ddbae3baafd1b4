# How .ci/test gets the programs that tests need, and what it does without them. With FASTI_STRICT set, as in CI, it
# installs them without asking, and any failure ends the run.
# shellcheck shell=bash

# The option for the next run of .ci/setup, which `choose_packages` sets.
setup_option=
offered_packages=' '
left_out_count=0

is_strict() {
    [ -n "${FASTI_STRICT:-}" ]
}

# needs_of TESTS: prints the needs of these tests, which are lines of BINARY/TEST.
needs_of() {
    local pattern wanted
    while read -r pattern wanted; do
        if grep -qE "$pattern" <<<"$1"; then printf ' %s' "$wanted"; fi
    done < <(entries .ci/test-needs.txt)
}

# choose_packages 'NEED...': decides which system packages .ci/setup may install. Each package is offered only once.
choose_packages() {
    is_strict && return
    local missing name new=()
    missing=$(xargs .ci/setup --packages <<<"$1")
    for name in $missing; do
        [[ $offered_packages != *" $name "* ]] || continue
        offered_packages+="$name "
        new+=("$name")
    done

    setup_option=--try=
    if [ ${#new[@]} -gt 0 ] && may_install "${new[*]}"; then
        setup_option+=$(IFS=, && echo "${new[*]}")
    fi
}

# may_install 'PACKAGE...': asks at a terminal. Without one, only root installs.
may_install() {
    command -v apt-get >/dev/null || return 1
    if [ ! -t 0 ]; then
        [ "$(id -u)" = 0 ]
        return
    fi
    [ "$(id -u)" = 0 ] || command -v sudo >/dev/null || return 1

    local answer
    printf 'Some tests need these system packages, of which Debian starts some as services:\n  %s\n' "$1" >&0
    printf 'Install them with apt-get as root? Otherwise those tests are left out. [y/N] ' >&0
    # A container can have a terminal that nobody reads.
    read -r -t 120 answer || echo >&0
    [[ $answer = [yY] || $answer = [yY][eE][sS] ]] || return 1
    # Asks for the password now, before the build's output can hide the prompt.
    [ "$(id -u)" = 0 ] || sudo -v
}

# leave_out_unmet TESTS: lists those of the tests that lack something, and adds them to `unmet_filter`, a nextest
# expression. A test that lacks several things is listed once.
leave_out_unmet() {
    local remaining=$1 unmet need reason pattern tests
    unmet_filter=
    unmet=$(needs_of "$remaining" | xargs .ci/setup --unmet)
    [ -n "$unmet" ] || return 0

    while read -r need reason; do
        pattern=$(pattern_of_need "$need")
        tests=$(grep -E "$pattern" <<<"$remaining") || continue
        remaining=$(grep -vE "$pattern" <<<"$remaining") || true
        list_left_out "$reason" "$tests"
        unmet_filter+=${unmet_filter:+ | }$(filter_of "$tests")
    done <<<"$unmet"
}

# Prints a regular expression for the tests that have this need.
pattern_of_need() {
    entries .ci/test-needs.txt | awk -v need="$1" '{ for (i = 2; i <= NF; i++) if ($i == need) print $1 }' | paste -sd '|' -
}

# Prints a nextest expression for exactly these tests.
filter_of() {
    awk -F / '
        { names[$1] = ($1 in count ? names[$1] "|" : "") $2; count[$1]++ }
        END { for (binary in names) printf "%s(binary(=%s) & test(/^(%s)$/))", (printed++ ? " | " : ""), binary, names[binary] }
    ' <<<"$1"
}

# list_left_out NEED TESTS
list_left_out() {
    printf 'Not run, because they need %s:\n%s\n' "$1" "$2"
    left_out_count=$((left_out_count + $(wc -l <<<"$2")))
}

# The lists are far above the results, so the run ends with a reminder.
summarize_left_out() {
    is_strict || [ "$left_out_count" = 0 ] || echo "Left out: $left_out_count of the selected tests. See \"Not run\" above."
}
