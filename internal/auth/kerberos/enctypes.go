package kerberos

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
)

// enctype is an encryption type that gokrb5 supports.
type enctype struct {
	id     int32
	family string // as in Java, every family except "aes" counts as weak
	names  []string
}

// enctypes are in the order of preference.
var enctypes = []enctype{
	{etypeID.AES256_CTS_HMAC_SHA1_96, "aes", []string{"aes256-cts-hmac-sha1-96", "aes256-cts", "aes256-sha1"}},
	{etypeID.AES128_CTS_HMAC_SHA1_96, "aes", []string{"aes128-cts-hmac-sha1-96", "aes128-cts", "aes128-sha1"}},
	{etypeID.AES256_CTS_HMAC_SHA384_192, "aes", []string{"aes256-cts-hmac-sha384-192", "aes256-sha2"}},
	{etypeID.AES128_CTS_HMAC_SHA256_128, "aes", []string{"aes128-cts-hmac-sha256-128", "aes128-sha2"}},
	{etypeID.DES3_CBC_SHA1_KD, "des3", []string{"des3-cbc-sha1", "des3-hmac-sha1", "des3-cbc-sha1-kd", "des3-cbc-hmac-sha1-kd"}},
	{etypeID.RC4_HMAC, "rc4", []string{"arcfour-hmac", "rc4-hmac", "arcfour-hmac-md5"}},
}

// parseEnctypes parses a list such as "DEFAULT -rc4 aes256-sha2". An empty list means DEFAULT.
// Types that gokrb5 does not support are ignored, so the result never allows more than the list
// does.
func parseEnctypes(list string, allowWeak bool) []int32 {
	var ids []int32
	for _, word := range listItems(strings.ToLower(cmp.Or(list, "default"))) {
		name := strings.TrimLeft(word, "+-")
		for _, t := range enctypes {
			switch {
			case name != "default" && name != t.family && !slices.Contains(t.names, name):
			case word[0] == '-':
				ids = slices.DeleteFunc(ids, func(id int32) bool { return id == t.id })
			case (allowWeak || isAES(t.id)) && !slices.Contains(ids, t.id):
				ids = append(ids, t.id)
			}
		}
	}
	return ids
}

func isAES(id int32) bool {
	return slices.ContainsFunc(enctypes, func(t enctype) bool { return t.id == id && t.family == "aes" })
}

func enctypeName(id int32) string {
	for _, t := range enctypes {
		if t.id == id {
			return t.names[0]
		}
	}
	return fmt.Sprintf("number %d", id)
}

// checkEnctype returns an error if krb5.conf does not permit the encryption type. The first
// argument describes the key in the error message.
func (c *configuration) checkEnctype(what string, id int32) error {
	if slices.Contains(c.LibDefaults.PermittedEnctypeIDs, id) {
		return nil
	}
	if !isAES(id) && !c.LibDefaults.AllowWeakCrypto {
		return fmt.Errorf("%s has the encryption type %s, and only AES is accepted without allow_weak_crypto = true in krb5.conf; "+
			"give the principal AES keys at the KDC", what, enctypeName(id))
	}
	return fmt.Errorf("%s has the encryption type %s, which permitted_enctypes in krb5.conf does not have", what, enctypeName(id))
}
