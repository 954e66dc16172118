name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  package:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container: debian:12
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates curl git lintian zstd
      - uses: actions/checkout@v5
      # The JDK that the launcher would download makes larger packages.
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - run: ./backstay package
      - name: Check that the tag matches the version in pom.xml
        run: test "v$(dpkg-deb --field target/backstay_*.deb Version)" = "$GITHUB_REF_NAME"
      - run: lintian --fail-on error target/backstay_*.deb
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: |
            target/backstay[-_]*
            target/SHA256SUMS

  # A separate job, so that the build's dependencies never see a token that can write.
  draft:
    needs: package
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: packages
      - env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." ./*
