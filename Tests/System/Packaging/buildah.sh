# shellcheck shell=bash
set -euo pipefail
#
# Builds the container image without a Docker engine or a registry. Source namespaces.sh first.

: "${folder:?}" "${repository:?}"
ensure_packages buildah=buildah
export BUILDAH_ISOLATION=chroot TMPDIR=$folder

buildah() {
    command buildah --root "$folder/images" --runroot "$folder/run" --storage-driver overlay "$@"
}

# Builds `fresh-debian`, and on that `ember-cluster`, with the last stage of the Dockerfile.
build_image() { # package
    local base root
    root=$(fresh_debian)
    base=$(buildah from scratch)
    buildah add --quiet "$base" "$root" /
    buildah commit --quiet --rm "$base" fresh-debian >/dev/null
    mkdir "$folder/package"
    cp "$1" "$folder/package/"
    check "the image builds" buildah build --tag ember-cluster --pull-never \
        --build-arg BASE_IMAGE=fresh-debian --build-arg SWIFT_IMAGE=fresh-debian \
        --build-context "package=$folder/package" \
        --file "$repository/deploy/container/Dockerfile" "$repository"
}
