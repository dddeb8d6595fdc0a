name: leeward propose
description: Propose the recovery of failed backups and keep one pull request for it
inputs:
  storage:
    description: The storage that failed
    required: true
  to:
    description: A target of leeward.yaml, or a storage that the cluster lists
    required: true
  cluster:
    description: Clusters, separated by commas; every cluster that uses the failed place where it is empty
    default: ""
  reason:
    description: Why, in words; kept in Git
    default: ""
  base:
    description: The branch to start from; the remote's default where it is empty
    default: ""
  draft:
    description: Whether the pull request opens as a draft
    default: "false"
  reviewers:
    description: Who is asked for a review, separated by commas
    default: ""
  token:
    description: >-
      A token that may push, open pull requests and add labels. With the job's own, the pull request starts no workflow, or one that
      somebody has to approve; the token of an app does not have that limit
    default: ${{ github.token }}
outputs:
  branch:
    description: leeward's branch
    value: ${{ steps.propose.outputs.branch }}
  commit:
    description: Its commit
    value: ${{ steps.propose.outputs.commit }}
  pull-request-url:
    description: The pull request
    value: ${{ steps.propose.outputs.pull-request-url }}
  pull-request-number:
    description: Its number
    value: ${{ steps.propose.outputs.pull-request-number }}
  operation:
    description: created, updated, reopened or none
    value: ${{ steps.propose.outputs.operation }}
  exit-meaning:
    description: done, usage, refused or outside
    value: ${{ steps.propose.outputs.exit-meaning }}
runs:
  using: composite
  steps:
    - id: propose
      shell: bash
      # Every input is a variable: none becomes a part of the script.
      env:
        GITHUB_TOKEN: ${{ inputs.token || github.token }}
        LEEWARD_STORAGE: ${{ inputs.storage }}
        LEEWARD_TO: ${{ inputs.to }}
        LEEWARD_CLUSTER: ${{ inputs.cluster }}
        LEEWARD_REASON: ${{ inputs.reason }}
        LEEWARD_BASE: ${{ inputs.base }}
        LEEWARD_DRAFT: ${{ inputs.draft }}
        LEEWARD_REVIEWER: ${{ inputs.reviewers }}
        LEEWARD_PR: "true"
      run: |
        [ -n "$LEEWARD_CLUSTER" ] || { unset LEEWARD_CLUSTER; export LEEWARD_ALL=true; }
        [ -n "$LEEWARD_REASON" ] || unset LEEWARD_REASON
        [ -n "$LEEWARD_BASE" ] || unset LEEWARD_BASE
        [ -n "$LEEWARD_DRAFT" ] || unset LEEWARD_DRAFT
        [ -n "$LEEWARD_REVIEWER" ] || unset LEEWARD_REVIEWER
        # The token of the input and no other: for the forge, and for git, which asks a helper and so on this server alone.
        # What the checkout left for git is emptied.
        unset GH_TOKEN GH_ENTERPRISE_TOKEN GITHUB_ENTERPRISE_TOKEN GITEA_TOKEN FORGEJO_TOKEN
        setting() {
          n="${GIT_CONFIG_COUNT:-0}"
          export "GIT_CONFIG_KEY_$n=$1" "GIT_CONFIG_VALUE_$n=$2" GIT_CONFIG_COUNT="$((n + 1))"
        }
        setting "http.$GITHUB_SERVER_URL/.extraheader" ""
        setting "credential.$GITHUB_SERVER_URL.helper" ""
        setting "credential.$GITHUB_SERVER_URL.helper" '!f() { echo username=x-access-token; echo "password=$GITHUB_TOKEN"; }; f'
        # A runner does not say who commits; what somebody set stays.
        name="$(git config user.name || echo leeward)"
        email="$(git config user.email || echo leeward@localhost)"
        for part in AUTHOR COMMITTER; do
          git -c user.useConfigOnly=true var "GIT_${part}_IDENT" >/dev/null 2>&1 && continue
          for field in name email; do
            variable="GIT_${part}_${field^^}"
            export "$variable=${!variable:-${!field}}"
          done
        done
        # Nothing that the answer holds is a command for the runner; what leeward has to say to it comes after.
        stop="leeward-$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')"
        LEEWARD_ANNOTATIONS="$(mktemp)"
        export LEEWARD_ANNOTATIONS
        echo "::stop-commands::$stop"
        code=0
        leeward propose || code=$?
        echo "::$stop::"
        cat "$LEEWARD_ANNOTATIONS"
        rm -f "$LEEWARD_ANNOTATIONS"
        exit "$code"
