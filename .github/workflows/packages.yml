# Builds the packages and the manual. For a version tag, it also runs the tests and attaches both to a draft release.
name: Packages

on:
  push:
    branches: [main]
    tags: ['v*']
  workflow_dispatch:

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Compare the tag with the version in package.json
        if: github.ref_type == 'tag'
        run: |
          version=$(jq -r .version package.json)
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::The tag is $GITHUB_REF_NAME, but package.json has version $version"
            exit 1
          fi
      - run: sudo apt-get update && sudo apt-get install -y rpm
      - run: npm ci
      - run: npm run package -- --arch x64
      - run: npm run package -- --arch arm64
      - run: sha256sum --check SHA256SUMS
        working-directory: packages
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: packages
          if-no-files-found: error

  manual:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: npm ci
      - run: npm run docs
      - run: tar --transform 's/^site/picket-manual/' -czf picket-manual.tar.gz site
      - uses: actions/upload-artifact@v7
        with:
          name: manual
          path: picket-manual.tar.gz
          if-no-files-found: error

  test:
    if: github.ref_type == 'tag'
    uses: ./.github/workflows/test.yml

  release:
    needs: [build, manual, test]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          path: packages
          merge-multiple: true
      - run: gh release create "$GITHUB_REF_NAME" packages/* --draft --verify-tag --title "Picket ${GITHUB_REF_NAME#v}"
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
