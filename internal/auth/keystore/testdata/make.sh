#!/usr/bin/env bash
# Makes the files in corpus/, as people make them: with keytool of Java 17 and 25, openssl 3, NSS, Bouncy Castle and Go's libraries.
# verdicts.tsv says what each must give. Names and serial numbers are fixed, so the table stays right.
#
#   KEYTOOL25=/usr/lib/jvm/temurin-25-jdk-amd64/bin/keytool ./make.sh
#
# It needs keytool of Java 17, openssl, pk12util, Maven and Go on the PATH.
set -euo pipefail
export LC_ALL=C.UTF-8
: "${KEYTOOL25:?set it to the keytool of Java 25}"
here=$(cd "$(dirname "$0")" && pwd)
out=$here/corpus
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
rm -rf "$out"
mkdir "$out"
cd "$work"
days=36500

# Keys and certificates: root -> issuing -> broker, and others of the root.

key() { openssl genpkey -quiet -out "$1.key" -algorithm "${@:2}"; }
ec() { key "$1" EC -pkeyopt "ec_paramgen_curve:${2:-P-256}"; }
authority() { openssl req -x509 -key "$1.key" -subj "/CN=${3:-$1}" -set_serial "$2" -days $days -out "$1.crt"; }
# sign NAME ISSUER SERIAL [OPTIONS]
sign() {
  openssl req -x509 -key "$1.key" -subj "/CN=$1" -CA "$2.crt" -CAkey "$2.key" -set_serial "$3" -days $days -out "$1.crt" "${@:4}"
  cat "$1.key" "$1.crt" "$2.crt" >"$1.pem"
}
leaf() { sign "$@" -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:localhost; }

for name in root other issuing broker second renewed-root negative-root negative; do ec $name; done
authority root 1
authority other 2
authority renewed-root 3 root
authority negative-root -5
sign issuing root 4
leaf broker issuing 5
cat root.crt >>broker.pem
leaf second root 6
leaf negative negative-root -300
openssl req -x509 -key root.key -subj /CN=root -CA other.crt -CAkey other.key -set_serial 7 -days $days -out cross.crt

key rsa RSA -pkeyopt rsa_keygen_bits:2048
key rsa512 RSA -pkeyopt rsa_keygen_bits:512
key pss RSA-PSS -pkeyopt rsa_keygen_bits:2048
key ed25519 ED25519
key ed448 ED448
openssl dsaparam -genkey -noout 1024 2>/dev/null | openssl pkey -out dsa.key
ec p224 P-224
ec p384 P-384
ec p521 P-521
ec secp256k1 secp256k1
ec brainpool brainpoolP256r1
key explicit EC -pkeyopt ec_paramgen_curve:P-256 -pkeyopt ec_param_enc:explicit
for name in rsa rsa512 pss ed25519 ed448 dsa p224 p384 p521 secp256k1 brainpool explicit; do
  leaf $name root 10
  cp $name.pem "$out/key-$name.pem"
done
cp second.key signed-with-pss.key
leaf signed-with-pss rsa 11 -sigopt rsa_padding_mode:pss
cp signed-with-pss.pem "$out/key-signed-with-pss.pem"
cp negative.pem "$out/key-negative-serial.pem"

# PEM: encrypted keys.

encrypted() {
  { openssl pkcs8 -provider default -provider legacy -topk8 -in broker.key -passout "pass:${password:-secret}" "${@:2}"; cat broker.crt; } >"$out/encrypted-$1.pem"
}
for scheme in MD5-DES SHA1-DES MD5-RC2-64 SHA1-RC2-64 SHA1-3DES SHA1-2DES SHA1-RC2-40 SHA1-RC2-128 SHA1-RC4-40 SHA1-RC4-128; do
  encrypted "${scheme,,}" -v1 "PBE-$scheme" -iter 3
done
for hash in SHA1 SHA224 SHA256 SHA384 SHA512 SHA512-224 SHA512-256; do
  encrypted "aes256-${hash,,}" -v2 aes-256-cbc -v2prf "hmacWith$hash" -iter 3
done
for cipher in aes-128-cbc aes-192-cbc des3 camellia-256-cbc; do
  encrypted $cipher -v2 $cipher -iter 3
done
encrypted scrypt -scrypt -scrypt_N 16
encrypted many-iterations -v1 PBE-MD5-DES -iter 5000001
password=gehäim encrypted umlaut-aes -v2 aes-256-cbc -iter 3
password=gehäim encrypted umlaut-3des -v1 PBE-SHA1-3DES -iter 3
{ openssl rsa -in rsa.key -traditional; cat rsa.crt; } >"$out/traditional-rsa.pem"
{ openssl rsa -in rsa.key -traditional -aes256 -passout pass:secret; cat rsa.crt; } >"$out/traditional-rsa-aes.pem"
{ openssl ecparam -name prime256v1; openssl ec -in broker.key; cat broker.crt; } >"$out/traditional-ec-parameters.pem"
{ openssl ec -in broker.key -des3 -passout pass:secret; cat broker.crt; } >"$out/traditional-ec-3des.pem"
{ openssl ec -in broker.key -camellia128 -passout pass:secret; cat broker.crt; } >"$out/traditional-ec-camellia.pem"

# PKCS12 of openssl.

p12() { openssl pkcs12 -export -out "$out/openssl-$1.p12" -passout "pass:${password-secret}" -iter 3 -in "${from:-broker.pem}" "${@:2}"; }
p12 default
p12 legacy -legacy
p12 3des -keypbe PBE-SHA1-3DES -certpbe PBE-SHA1-3DES -macalg sha1
p12 rc4 -legacy -keypbe PBE-SHA1-RC4-128 -certpbe PBE-SHA1-RC4-40
p12 rc2-128 -legacy -keypbe PBE-SHA1-RC2-128 -certpbe PBE-SHA1-RC2-128
p12 md5-des -legacy -keypbe PBE-MD5-DES -certpbe PBE-MD5-DES
p12 aes128 -keypbe aes-128-cbc -certpbe aes-128-cbc
p12 camellia -keypbe camellia-256-cbc -certpbe camellia-256-cbc
for hash in sha224 sha384 sha512 sha512-224 sha512-256 sha3-256; do p12 mac-$hash -macalg $hash; done
p12 one-iteration -noiter -nomaciter
p12 no-mac -nomac
p12 plain-certificates -certpbe NONE
p12 plain -keypbe NONE -certpbe NONE
p12 windows-attributes -name broker -CSP "Microsoft Software Key Storage Provider" -LMK -keyex
p12 named-authorities -name broker -caname issuing -caname root
p12 no-certificates -nocerts
password='' p12 empty-password
password='' p12 empty-password-legacy -legacy
password='secret ' p12 blank-in-password
password=gehäim p12 umlaut
password=gehäim p12 umlaut-legacy -legacy
password=пароль🔑 p12 cyrillic
from=root.crt p12 no-keys -nokeys
from=root.crt p12 no-keys-legacy -nokeys -legacy
cat second.key second.crt other.crt renewed-root.crt root.crt >mixed.pem
from=mixed.pem p12 two-roots-of-one-name
for name in rsa pss ed25519 ed448 negative; do from=$name.pem p12 $name -name $name; done
for name in broker second dsa; do openssl pkcs12 -export -in $name.pem -name $name -out $name.p12 -passout pass:secret; done
head -c 700 "$out/openssl-default.p12" >"$out/cut-off.p12"
base64 "$out/openssl-default.p12" >"$out/base64.p12"

# Stores of keytool.

few=(-J-XX:TieredStopAtLevel=1 -J-Dkeystore.pkcs12.{keyPbe,certPbe,mac}IterationCount=3 -J-Djdk.jceks.iterationCount=10000)
tool() { "${keytool:-keytool}" "${few[@]}" -noprompt "$@" 2>keytool.log || { cat keytool.log; false; }; }
# copy ALIAS FILE TYPE [OPTIONS]
copy() {
  tool -importkeystore -srckeystore "$1.p12" -srcstorepass secret -srcalias "$1" -destkeystore "$out/$2" -deststoretype "$3" \
    -deststorepass "${password:-secret}" -destkeypass "${keypassword:-${password:-secret}}" "${@:4}"
}
# trust NAME FILE TYPE [OPTIONS]
trust() { tool -importcert -alias "$1" -file "$1.crt" -keystore "$out/$2" -storetype "$3" -storepass secret "${@:4}"; }
secret_key() { tool -genseckey -alias "$1" -keyalg AES -keysize 128 -keystore "$out/$2" -storetype "$3" -storepass secret -keypass secret; }
from_first() { cp "$out/$1" "$out/$2"; }

for type in jks jceks p12; do
  name=${type/p12/pkcs12}
  copy broker keytool.$type "$name"
  trust root keytool-trust.$type "$name"
  from_first keytool.$type keytool-all.$type
  copy second keytool-all.$type "$name"
  trust other keytool-all.$type "$name"
done
secret_key aes keytool-all.p12 pkcs12
secret_key aes keytool-all.jceks jceks
secret_key zzz keytool-all.jceks jceks
from_first keytool.p12 keytool-key-and-root.p12
trust root keytool-key-and-root.p12 pkcs12
keypassword=another copy broker keytool-key-password.jks jks
keypassword=another copy broker keytool-key-password.jceks jceks
from_first keytool.jks keytool-two-key-passwords.jks
keypassword=another copy second keytool-two-key-passwords.jks jks
copy dsa keytool-dsa.jks jks
from_first keytool-dsa.jks keytool-dsa-and-ec.jks
copy second keytool-dsa-and-ec.jks jks
password=gehäim copy broker keytool-umlaut.jks jks
password=пароль🔑 copy broker keytool-cyrillic.jks jks
password='secret ' copy broker keytool-blank-in-password.jks jks
copy broker keytool-legacy.p12 pkcs12 -J-Dkeystore.pkcs12.legacy
trust root keytool-trust-legacy.p12 pkcs12 -J-Dkeystore.pkcs12.legacy
trust root keytool-trust-plain.p12 pkcs12 -J-Dkeystore.pkcs12.certProtectionAlgorithm=NONE
for name in negative-root brainpool pss; do
  [ $name = negative-root ] || authority $name 12
  trust $name keytool-trust-unusual.jks jks
done
trust brainpool keytool-trust-brainpool.jks jks
from_first keytool-trust.jks keytool-trust-empty.jks
tool -delete -alias root -keystore "$out/keytool-trust-empty.jks" -storepass secret
head -c 700 "$out/keytool.jks" >"$out/cut-off.jks"

keytool=$KEYTOOL25
copy broker keytool25.p12 pkcs12
copy broker keytool25-sha512.p12 pkcs12 -J-Dkeystore.pkcs12.{key,cert}ProtectionAlgorithm=PBEWithHmacSHA512/256AndAES_128 \
  -J-Dkeystore.pkcs12.macAlgorithm=HmacPBESHA512
password=gehäim copy broker keytool25-umlaut.p12 pkcs12
password=gehäim copy broker keytool25-umlaut-legacy.p12 pkcs12 -J-Dkeystore.pkcs12.legacy
password=gehäim copy broker keytool25-umlaut.jceks jceks
# This is the form of the JDK's cacerts since Java 18.
trust root keytool25-cacerts.p12 pkcs12 -J-Dkeystore.pkcs12.{certProtection,mac}Algorithm=NONE
tool -genkeypair -alias own -keyalg EC -dname CN=own -validity $days -keystore own.p12 -storepass secret
tool -certreq -alias own -keystore own.p12 -storepass secret -file own.csr
openssl x509 -req -in own.csr -CA root.crt -CAkey root.key -set_serial 13 -days $days -out own.crt 2>/dev/null
cp own.p12 "$out/keytool25-as-in-the-manual.p12"
trust root keytool25-as-in-the-manual.p12 pkcs12
trust own keytool25-as-in-the-manual.p12 pkcs12
keytool=keytool

# Bouncy Castle and NSS write BER with indefinite lengths.

mvn -q -B dependency:copy -Dartifact=org.bouncycastle:bc-fips:2.0.0 -DoutputDirectory=.
bouncy=(-providerclass org.bouncycastle.jcajce.provider.BouncyCastleFipsProvider -providerpath bc-fips-2.0.0.jar)
copy broker bouncy.p12 pkcs12 "${bouncy[@]}" -destprovidername BCFIPS
trust root bouncy-trust.p12 pkcs12 "${bouncy[@]}" -providername BCFIPS
copy broker bouncy.bcfks BCFKS "${bouncy[@]}"
mkdir nss
certutil -N -d nss --empty-password
pk12util -i broker.p12 -d nss -W secret
pk12util -o "$out/nss.p12" -n broker -d nss -W secret

# PEM as people save it.

cp broker.pem "$out/plain.pem"
cat root.crt other.crt >trust.pem
cp trust.pem "$out/trust.pem"
sed 's/$/\r/' broker.pem >"$out/crlf.pem"
tr '\n' '\r' <broker.pem >"$out/cr.pem"
sed 's/^/    /' broker.pem >"$out/indented.pem"
for name in root other; do printf '\xef\xbb\xbf' | cat - $name.crt; done >"$out/trust-byte-order-marks.pem"
iconv -t UTF-16 "$out/crlf.pem" >"$out/utf16.pem"
{ printf '# Z\xfcrich\n'; cat trust.pem; } >"$out/trust-latin1.pem"
openssl pkcs12 -in broker.p12 -passin pass:secret -nodes -out "$out/bag-attributes.pem"
for name in root other; do openssl x509 -text -in $name.crt; done >"$out/trust-with-text.pem"
cat root.crt issuing.crt broker.crt broker.key >"$out/reversed.pem"
cat broker.crt root.crt other.crt issuing.crt broker.key >"$out/shuffled.pem"
cat broker.pem cross.crt >"$out/cross-signed.pem"
cat second.key broker.crt >"$out/key-of-another.pem"
cat broker.pem second.pem >"$out/two-keys.pem"
cat negative-root.crt root.crt >"$out/trust-negative-serial.pem"
cat brainpool.crt root.crt >"$out/trust-brainpool.pem"
{ sed 's/^/# /' other.crt; cat root.crt; } >"$out/trust-commented.pem"
{ sed '3s/./!/' other.crt; cat root.crt; } >"$out/trust-damaged.pem"
{ sed 3d other.crt; cat root.crt; } >"$out/trust-line-missing.pem"
{ cat root.crt; head -n 4 other.crt; } >"$out/trust-cut-off.pem"
sed 's/CERTIFICATE/X509 CERTIFICATE/' trust.pem >"$out/trust-x509-label.pem"
openssl crl2pkcs7 -nocrl -certfile trust.pem -out "$out/trust-pkcs7.pem"
openssl crl2pkcs7 -nocrl -certfile trust.pem -outform DER -out "$out/trust-pkcs7.der"
{ cat root.crt; openssl crl2pkcs7 -nocrl -certfile other.crt; } >"$out/trust-pkcs7-beside.pem"
{ cat broker.key; openssl crl2pkcs7 -nocrl -certfile broker.pem; } >"$out/pkcs7-chain.pem"
openssl x509 -in root.crt -outform DER -out "$out/trust.der"
{
  openssl x509 -in root.crt -addtrust serverAuth -addtrust clientAuth -setalias root
  openssl x509 -in other.crt -addtrust serverAuth
  openssl x509 -in issuing.crt -addreject serverAuth
  openssl x509 -in renewed-root.crt -addtrust emailProtection
} >"$out/trust-settings.pem"
openssl x509 -in root.crt -addreject anyExtendedKeyUsage -out "$out/trust-rejected.pem"
: >"$out/empty.pem"

# PEM in a properties file. The second argument of inline stands at the end of each line of the text.

inline() { printf '%s=' "$1"; awk -v end="$2" 'BEGIN { gsub(/@/, "\\", end) } NR > 1 { printf "%s", end } { printf "%s", $0 } END { print "" }' "$3"; }
forms=('continued: @\n  ' 'joined:@\n' 'escaped:@n' 'escaped-twice:@@n')
openssl ec -in broker.key -aes128 -passout pass:secret -out traditional.key
cat broker.crt issuing.crt >chain.crt
for form in "${forms[@]}"; do
  {
    inline ssl.keystore.key "${form#*:}" broker.key
    inline ssl.keystore.certificate.chain "${form#*:}" broker.crt
    inline ssl.truststore.certificates "${form#*:}" root.crt
  } >"$out/${form%%:*}.properties"
done
{
  inline ssl.keystore.key ' @\n' traditional.key
  inline ssl.keystore.certificate.chain ' @\n' chain.crt
  inline ssl.truststore.certificates ' @\n' trust.pem
} >"$out/continued-several.properties"

go -C "$here/gostores" run . "$work" "$out"
chmod 644 "$out"/*
