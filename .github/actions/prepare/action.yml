name: Prepare
description: Sets up micromamba and a compiler cache in a Debian container that has the repository.
inputs:
  cache:
    description: The name of the compiler cache. Jobs that build the same programs can share one.
    required: true
runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@v3
    - uses: actions/cache@v6
      with:
        path: /var/cache/ccache
        key: ccache-${{ inputs.cache }}-${{ github.run_id }}
        restore-keys: ccache-${{ inputs.cache }}-
    - shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        ./dev install ccache
        cat >>"$GITHUB_ENV" <<END
        CMAKE_CXX_COMPILER_LAUNCHER=ccache
        CCACHE_DIR=/var/cache/ccache
        CCACHE_MAXSIZE=1G
        CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime
        END
