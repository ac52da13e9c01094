# shellcheck shell=bash
# Stages with time limits, for .ci/run. A limit catches a hang: it is at least twice the stage's time on two cores.
summary=()
failed=0

slowest_steps() { # OUTPUT STAMP: the tests in OUTPUT, and what the builds have made since the file STAMP
  {
    sed -nE 's/.*Test +#[0-9]+: ([^ ]+) .* ([0-9.]+) sec$/\2 \1/p; s/^[0-9]+: ([^ ]+): passed ([0-9.]+) sec$/\2 \1/p' "$1"
    ! grep -q '^\[.*\] Building' "$1" ||
      find build -maxdepth 2 -name .ninja_log -newer "$2" -exec awk '!/^#/ {print ($2 - $1) / 1000, $4}' {} +
  } | sort -rn | awk 'NR <= 10 {printf "%8.1f s  %s\n", $1, $2}'
}

stage() { # NAME MINUTES COMMAND...: returns whether the stage has passed
  local began=$SECONDS output stamp outcome
  output=$(mktemp) stamp=$(mktemp)
  printf '\n##### %s (limit %d min): %s\n' "$1" "$2" "${*:3}"
  timeout --kill-after=30 "$2m" "${@:3}" </dev/null 2>&1 | tee "$output"
  case ${PIPESTATUS[0]} in
    0) outcome=passed ;;
    124 | 137) outcome='TIMED OUT' failed=1 ;;
    *) outcome=FAILED failed=1 ;;
  esac
  printf '\nThe slowest steps of %s:\n' "$1"
  slowest_steps "$output" "$stamp"
  rm -f "$output" "$stamp"
  summary+=("$(printf '%-12s %3d min %02d s  %s' "$1" $(((SECONDS - began) / 60)) $(((SECONDS - began) % 60)) "$outcome")")
  [ "$outcome" = passed ]
}

finish() {
  printf '\n##### Stages\n'
  printf '%s\n' "${summary[@]}"
  printf '%-12s %3d min %02d s  %s\n' all $((SECONDS / 60)) $((SECONDS % 60)) "$([ "$failed" = 0 ] && echo passed || echo FAILED)"
  exit "$failed"
}
