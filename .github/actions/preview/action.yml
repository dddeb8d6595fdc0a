name: leeward preview
description: Keep what merging will do to the live cluster as a comment on the pull request
inputs:
  base:
    description: A revision of the branch that the change goes to; that of the pull request where it is empty
    default: ""
  context:
    description: The context of the kubeconfig
    default: ""
  live:
    description: Live objects from files instead of from a cluster, separated by commas
    default: ""
  cluster:
    description: Clusters, separated by commas; every root that changes where it is empty
    default: ""
  git-only:
    description: Whether to read no cluster and post no comment, for pull requests from forks. The job summary has the difference in Git
    default: "false"
  fail-on-risk:
    description: Whether a warning about backups or deleted data fails the step
    default: "false"
  token:
    description: A token that may comment on pull requests
    default: ${{ github.token }}
outputs:
  pull-request-number:
    description: The pull request
    value: ${{ steps.preview.outputs.pull-request-number }}
  operation:
    description: created, updated or none
    value: ${{ steps.preview.outputs.operation }}
  exit-meaning:
    description: done where nothing differs, differences, usage, refused or outside
    value: ${{ steps.preview.outputs.exit-meaning }}
runs:
  using: composite
  steps:
    - id: preview
      shell: bash
      # Every input is a variable: none becomes a part of the script.
      env:
        GITHUB_TOKEN: ${{ inputs.token || github.token }}
        LEEWARD_BASE: ${{ inputs.base }}
        LEEWARD_CONTEXT: ${{ inputs.context }}
        LEEWARD_LIVE: ${{ inputs.live }}
        LEEWARD_CLUSTER: ${{ inputs.cluster }}
        LEEWARD_GIT_ONLY: ${{ inputs.git-only }}
        LEEWARD_FAIL_ON_RISK: ${{ inputs.fail-on-risk }}
        LEEWARD_COMMENT: "true"
      run: |
        [ -n "$LEEWARD_BASE" ] || LEEWARD_BASE="${GITHUB_BASE_REF:+origin/$GITHUB_BASE_REF}"
        [ -n "$LEEWARD_BASE" ] || unset LEEWARD_BASE
        [ -n "$LEEWARD_CONTEXT" ] || unset LEEWARD_CONTEXT
        [ -n "$LEEWARD_LIVE" ] || unset LEEWARD_LIVE
        [ -n "$LEEWARD_CLUSTER" ] || unset LEEWARD_CLUSTER
        if [ "$LEEWARD_GIT_ONLY" = true ]; then
          unset LEEWARD_CONTEXT LEEWARD_LIVE LEEWARD_COMMENT
        else
          unset LEEWARD_GIT_ONLY
        fi
        # The token of the input and no other.
        unset GH_TOKEN GH_ENTERPRISE_TOKEN GITHUB_ENTERPRISE_TOKEN GITEA_TOKEN FORGEJO_TOKEN
        # Nothing that the answer holds is a command for the runner; what leeward has to say to it comes after.
        stop="leeward-$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')"
        LEEWARD_ANNOTATIONS="$(mktemp)"
        export LEEWARD_ANNOTATIONS
        echo "::stop-commands::$stop"
        code=0
        leeward preview || code=$?
        echo "::$stop::"
        cat "$LEEWARD_ANNOTATIONS"
        rm -f "$LEEWARD_ANNOTATIONS"
        # 1 says that there are differences, which is why the comment is there.
        [ "$code" -ne 1 ] || code=0
        exit "$code"
