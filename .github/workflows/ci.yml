name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        # Every commit runs .ci/run. At night, the system profile runs with new seeds, in three parts to stay within the time limit.
        tests: ${{ fromJSON(github.event_name == 'schedule' && '["hosts", "kill", "!hosts & !kill"]' || '["ci"]') }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.tests == 'ci' && 90 || 360 }}
    container:
      image: debian:12
      # The tests use loop devices and boot nested hosts, whose overlay file systems cannot be stored on Docker's own overlay.
      options: --privileged --init --volume /dev:/dev --volume /tmp --volume /var/tmp
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends bzip2 ca-certificates curl git unzip
      - uses: actions/checkout@v5
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Install the Python and GCC versions that Debian 12 lacks
        run: |
          micromamba create --yes --prefix /opt/toolchain --override-channels --channel conda-forge "python=$(cat .python-version)" gcc=16
          ln -s /opt/toolchain/bin/python3 /opt/toolchain/bin/gcc /usr/local/bin
      - if: matrix.tests == 'ci'
        run: .ci/run -Pcoverage
      - if: matrix.tests != 'ci'
        env:
          TAGS: ${{ matrix.tests }}
        run: |
          scripts/install-test-tools.sh system
          ./backstay test -Psystem -Dgroups="($TAGS) & !soak" -Dbackstay.seed="$GITHUB_RUN_NUMBER"
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v4
        with:
          name: reports-${{ strategy.job-index }}
          path: |
            target/coverage
            **/target/surefire-reports
            **/target/failsafe-reports
