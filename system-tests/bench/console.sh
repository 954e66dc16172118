# "backstay bench console": the web console of a group with many volumes, in Debian's Chromium. Sourced by bench.sh.

driver=http://127.0.0.1:19515

# browser PATH JSON: one WebDriver command; prints its value.
browser() { curl -sSf "$driver/session$1" -d "$2" | jq -c .value; }

# devtools METHOD PARAMETERS
devtools() { browser "/$session/goog/cdp/execute" "{\"cmd\": \"$1\", \"params\": $2}" >/dev/null; }

# script SOURCE: runs JavaScript in the page, and prints the value of its promise.
script() { browser "/$session/execute/sync" "$(jq -n --arg script "$1" '{$script, args: []}')"; }

open_browser() {
  local watcher
  chromedriver --port="${driver##*:}" >/dev/null &
  writer=$!
  until curl -sf "$driver/status" >/dev/null; do sleep 0.2; done
  session=$(browser "" '{"capabilities": {"alwaysMatch": {"goog:chromeOptions": {"args":
    ["--headless", "--no-sandbox", "--disable-gpu", "--window-size=1440,900"]}}}}' | jq -r .sessionId)
  # Notes the time of the first frame that has a row of the overview.
  watcher='window.shown = new Promise(done => new MutationObserver(() => document.querySelector("tr[data-name]") &&
    requestAnimationFrame(() => setTimeout(() => done(performance.now())))).observe(document, {childList: true, subtree: true}))'
  devtools Page.addScriptToEvaluateOnNewDocument "$(jq -n --arg source "$watcher" '{$source}')"
  browser "/$session/url" "$(bs console 2>/dev/null | jq '{url}')" >/dev/null
  script 'return shown' >/dev/null
}

# first_screens TITLE: reloads the overview with an empty cache.
first_screens() {
  local round times=()
  for ((round = 0; round < 3 * rounds; round++)); do
    devtools Network.clearBrowserCache '{}'
    browser "/$session/refresh" '{}' >/dev/null
    times+=("$(script 'return shown.then(Math.round)')")
    sleep 2
  done
  printf '%s\n' "${times[@]}" | sort -n |
    awk -v title="$1" '{ t[NR] = $1 } END { printf "%-40s %5d ms [%d - %d]\n", title, t[int((NR + 1) / 2)], t[1], t[NR] }'
}

# The stream of events never ends, so the browser does not report its size. Its first event is the overview.
first_screen_bytes() {
  local files overview
  files=$(script 'return performance.getEntries().reduce((sum, one) => sum + (one.transferSize ?? 0), 0)')
  overview=$($api/overview -H 'Accept-Encoding: gzip' | wc -c)
  printf '%-40s %5d KB\n' "transferred for the first screen" $(((files + overview) / 1000))
}

console() {
  local at="--dir $work/group" i pid viewers=()
  type -P chromedriver >/dev/null || die 1 "missing programs: chromedriver"
  mkdir -p "$work/source"
  for ((i = 0; i < volumes; i++)); do head -c 64K /dev/urandom >"$work/source/plain$i.img"; done
  bs up >/dev/null
  timed "add $volumes volumes" volume add --kind plain --devices "$work/source/*.img"
  timed_shell "back them up" "$launcher backup full 'plain*' $at"
  open_api
  open_browser
  first_screens "first screen"
  [[ $($api/overview | jq '.rows | map(select(.restorable == "YES")) | length') == "$volumes" ]] ||
    die 1 "the console does not show $volumes restorable volumes, so the times mean nothing"
  first_screen_bytes

  pid=$(bs status | jq '.servers[] | select(.name == "a0") | .pid')
  kill -STOP "$pid"
  until $api/overview | jq -e '.level != "OK"' >/dev/null; do sleep 1; done
  first_screens "first screen while the archive hangs"
  first_screen_bytes
  kill -CONT "$pid"
  curl -sSf -X DELETE "$driver/session/$session" >/dev/null

  for ((i = 0; i < 50; i++)); do
    $api/events --compressed -N --max-time 60 2>/dev/null >"$work/source/viewer$i" &
    viewers+=($!)
  done
  wait "${viewers[@]}" || true # They end by their time limit.
  echo "50 viewers received at least $(grep -hc '^event: ' "$work"/source/viewer* | sort -n | head -n 1) events each in a minute"
  peaks | grep ' g0:'
}
