# Builds the release files for a version tag and attaches them to a draft release. docs/dev/releasing.md has the procedure.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  release:
    # An old image, because the binary needs a C library at least as new as the one it was built with.
    runs-on: ubuntu-22.04
    timeout-minutes: 90
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Install the toolchain of rust-toolchain.toml
        run: rustup toolchain install
      - name: Build the archive, the Debian package and the checksums
        run: deploy/release --tag "$GITHUB_REF_NAME" --output "$RUNNER_TEMP/artifacts"
      - name: Check the binary against earlier releases
        run: STRAIT=target/dist/strait tests/released/run
      - name: Create a draft release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          gh release create "$GITHUB_REF_NAME" "$RUNNER_TEMP"/artifacts/* --draft --verify-tag \
            --repo "$GITHUB_REPOSITORY" --title "Strait ${GITHUB_REF_NAME#v}" --notes-file CHANGELOG.md
