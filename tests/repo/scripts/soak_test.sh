#!/bin/bash
# Checks that scripts/soak resumes: it repeats no campaign that has passed, and skips no other one.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

mkdir -p scripts/check stubs
cp "$root/scripts/soak" scripts
ln -s "$(type -P true)" scripts/check/check-rare-branches
printf '#!/bin/bash\ncat commit\n' > stubs/git
chmod +x stubs/git
echo first > commit
cat > scripts/soak-campaigns.txt << 'END'
fixed | all | echo fixed >> calls; echo PROOF fixed runs=1
random | 1 | echo random:{seed} >> calls; echo PROOF random seeds=7
weak | 1 | echo weak:{seed} >> calls; [ {seed} -lt "$FAILS_FROM" ] && echo PROOF weak seeds=1
END

# soak SEED ARGUMENT...: prints the exit code and the campaigns that ran. One fails from SEED on.
soak() {
  local status=0
  : > calls
  FAILS_FROM=$1 PATH=$work/stubs:$PATH scripts/soak "${@:2}" &> said || status=$?
  echo "$status: $(sort calls | xargs)"
}

check "a misspelt name beside a valid one is refused" "2: " soak 2 fixed randm
check "a failure does not stop the other campaigns" "1: fixed random:1 weak:1" soak 1
check "no campaign starts after the time is up" "0: " soak 2 --hours 0.00001
check "the next run repeats only the failed one" "0: weak:1" soak 2
check "later rounds have new seeds, and end at a failure" \
  "1: random:1000001 random:2000001 weak:1000001 weak:2000001" soak 2000001 --hours 1
check "the figures have every passed run" "*| 3 | random | first | * | random seeds=7 |*6 runs have passed*" \
  cat build/soak/figures.md
echo second > commit
check "a new commit repeats a campaign without a seed" "0: fixed" soak 1 fixed

[ "$failures" -eq 0 ] || exit 1
