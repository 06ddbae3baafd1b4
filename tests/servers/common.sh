# What the scripts in this folder share. Each runs a CalDAV server that is not ours: `SCRIPT FOLDER PORT`.
#
# The server keeps all in the empty FOLDER, serves HTTP on 127.0.0.1:PORT, and knows `denver` with the password `secret`.
# When it is ready, the path of that user's calendar is printed. It runs until stdin closes.
set -euo pipefail
: "${2:?usage: $0 FOLDER PORT}"

# In namespaces of its own, the script is process 1: however it ends, the kernel ends all that it started. And it seems
# to be `nobody`, as most of these servers refuse root, yet reaches the files of who called it.
if [ $$ != 1 ]; then
    exec unshare --map-user=nobody --map-group="$(id -g nobody)" --ipc --pid --kill-child --mount-proc --keep-caps \
        "$BASH" "$0" "$@"
fi

mkdir -p "$1"
cd "$1"
folder=$PWD
port=$2
# A socket's path may have about 100 bytes, which the folder's may exceed. This leads there too.
sockets=/proc/1/cwd
export HOME=$folder TMPDIR=$folder USER=nobody LOGNAME=nobody LC_ALL=C.UTF-8 PATH=$PATH:/usr/sbin

exec 3>&1 4>&2 >setup.log 2>&1
trap '[ $? = 0 ] || tail -v -n 40 "$folder"/*.log >&4' EXIT
trap 'exit 0' INT TERM

declare -A started

fail() {
    echo "$*"
    exit 1
}

# start NAME COMMAND...
start() {
    "${@:2}" </dev/null >>"$1.log" 2>&1 3>&- 4>&- &
    started[$1]=$!
}

check_started() {
    local name
    for name in "${!started[@]}"; do
        kill -0 "${started[$name]}" 2>/dev/null || fail "$name has ended"
    done
}

# wait_for COMMAND...
wait_for() {
    local end=$((SECONDS + 120))
    until "$@"; do
        check_started
        [ $SECONDS -lt $end ] || fail "waited in vain for: $*"
        sleep 0.1
    done
}

# settings FILE <TEXT: for servers that look in /etc only. Nothing outside the namespace sees it.
settings() {
    mkdir etc
    cat >"etc/${1##*/}"
    mount --no-mtab --bind etc "${1%/*}"
}

start_postgres() {
    # Debian keeps the server's programs off the path.
    PATH=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1):$PATH
    unset "${!PG@}"
    export PGHOST=$sockets PGUSER=postgres
    initdb --no-sync --auth=trust --username=postgres --encoding=UTF8 --locale=C postgres
    # With mmap, nothing stays in /dev/shm when it is killed.
    start postgres postgres -D postgres -k "$sockets" -c listen_addresses= -c fsync=off -c jit=off \
        -c shared_buffers=16MB -c dynamic_shared_memory_type=mmap
    wait_for pg_isready --quiet
}

# sql DATABASE <STATEMENTS
sql() {
    psql --no-psqlrc --quiet --set ON_ERROR_STOP=1 "$1"
}

# start_nginx <DIRECTIVES: for servers that are made to stand behind a web server.
start_nginx() {
    cat >nginx.conf <<END
daemon off;
master_process off;
pid nginx.pid;
events {}
http {
    access_log requests.log;
    client_max_body_size 0;
    $(printf '%s_temp_path nginx; ' client_body fastcgi proxy scgi uwsgi)
    server {
        listen 127.0.0.1:$port;
        $(cat)
    }
}
END
    start nginx nginx -p "$folder" -c nginx.conf -e stderr
}

is_served() {
    [ "$(curl -q --silent --noproxy '*' --max-time 60 --user denver:secret --request PROPFIND --header 'Depth: 0' \
        --header 'Content-Type: application/xml' --data '<propfind xmlns="DAV:"><prop><resourcetype/></prop></propfind>' \
        --output answer.log --write-out '%{http_code}' "http://127.0.0.1:$port$1")" = 207 ]
}

# serve CALENDAR
serve() {
    wait_for is_served "$1"
    echo "$1" >&3
    while read -r _; do :; done
    check_started
}
