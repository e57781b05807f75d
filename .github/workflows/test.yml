name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    # The integration tests install Debian packages, and create namespaces, control groups and loop devices.
    # The disks of the lab's hosts are overlays in /tmp, which therefore cannot be on the container's own overlay.
    container:
      image: node:26-bookworm
      options: --privileged --init --cgroupns=host --volume /dev:/dev --volume /sys/fs/cgroup:/sys/fs/cgroup --volume /tmp
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Trust the checkout, which belongs to the runner's user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run
