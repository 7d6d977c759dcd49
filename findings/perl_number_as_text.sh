#!/usr/bin/env bash
# Perl 5.36 and later know a number from a text, also after the number was put into a string, and JSON::PP writes it
# as a number. Data::MessagePack still packs it as text from then on.
# Needs Debian's apt-get; what it fetches is unpacked into a temporary folder.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
mkdir -p lists/partial archives/partial
touch status
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Origin: Debian' | grep -v security | sed -n 1p)
echo "deb $mirror bookworm main" >sources.list
apt=(apt-get -qq -o "Dir::Etc::sourcelist=$folder/sources.list" -o Dir::Etc::sourceparts=/dev/null
     -o "Dir::State::lists=$folder/lists" -o "Dir::State::status=$folder/status" -o "Dir::Cache=$folder"
     -o APT::Sandbox::User=root -o Debug::NoLocking=true)
"${apt[@]}" update
"${apt[@]}" install --download-only --no-install-recommends 'libdata-messagepack-perl=1.02-*' 'perl=5.36.0-*' ||
    { echo "these packages of Debian 12 cannot be had"; exit 2; }
for package in archives/*.deb; do dpkg-deb -x "$package" root; done
libraries=$(echo "$folder"/root/usr/lib/*-linux-gnu*)
perl() {
    PERL5LIB=$libraries/perl5/5.36:$libraries/perl-base:$libraries/perl/5.36:$folder/root/usr/share/perl/5.36 \
        root/usr/bin/perl "$@"
}

seen=$(perl -MData::MessagePack -MJSON::PP -e '
my $number = 5;
my $show = sub {
    my ($name, $list) = @_;
    print "$name: JSON ", encode_json($list), ", msgpack ", unpack("H*", Data::MessagePack->pack($list)), "\n";
};
$show->("fresh", [$number]);
my $line = "line $number";
$show->("after \"line \$number\"", [$number]);
$show->("\$number + 0", [$number + 0]);')
expected='fresh: JSON [5], msgpack 9105
after "line $number": JSON [5], msgpack 91c40135
$number + 0: JSON [5], msgpack 9105'

echo "Perl $(perl -e 'print $^V'), Data::MessagePack $(perl -MData::MessagePack -e 'print Data::MessagePack->VERSION')"
echo "a number that was once part of a string is packed as the text \"5\":"
echo "$seen"
[ "$seen" = "$expected" ] || { echo "CHANGED. It was:"; echo "$expected"; exit 1; }
