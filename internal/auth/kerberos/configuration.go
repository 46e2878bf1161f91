package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/jcmturner/gokrb5/v8/config"
)

// Java system properties that override the default realm and its KDCs in krb5.conf.
const (
	realmKey = "java.security.krb5.realm"
	kdcKey   = "java.security.krb5.kdc"
)

// configuration is the content of krb5.conf, with the overrides from Java's system properties.
type configuration struct {
	*config.Config // the settings that gokrb5 uses
	profile        *section
	noReferrals    bool // refuse a KDC's referral to another realm
	caseSensitive  bool // match principal names in the keytab case-sensitively
}

func readConfiguration(s Settings) (*configuration, error) {
	profile, err := readProfile(s)
	if err != nil {
		return nil, err
	}
	c := &configuration{
		Config:        config.New(),
		profile:       profile,
		noReferrals:   strings.EqualFold(s("sun.security.krb5.disableReferrals"), "true") || s("sun.security.krb5.maxReferrals") == "0",
		caseSensitive: strings.EqualFold(s("jdk.security.krb5.name.case.sensitive"), "true"),
	}
	if err := c.readDefaults(profile.sub("libdefaults")); err != nil {
		return nil, err
	}
	for name, realm := range profile.sub("realms").sections {
		if name != s(realmKey) {
			c.Realms = append(c.Realms, config.Realm{Realm: name, KDC: kdcAddresses(listItems(strings.Join(realm.values["kdc"], " ")))})
		}
	}
	if (s(realmKey) == "") != (s(kdcKey) == "") {
		return nil, errors.New(realmKey + " and " + kdcKey + " must both be set, or neither")
	}
	if realm := s(realmKey); realm != "" {
		c.LibDefaults.DefaultRealm = realm
		c.Realms = append(c.Realms, config.Realm{Realm: realm, KDC: kdcAddresses(kdcsOfProperty(s(kdcKey)))})
	}
	return c, nil
}

// readDefaults reads the libdefaults section. It ignores the settings for renewing, forwarding and
// storing tickets, because this package does none of these.
func (c *configuration) readDefaults(s *section) error {
	d := &c.LibDefaults
	d.DefaultRealm = s.value("default_realm")
	d.AllowWeakCrypto = s.boolean("allow_weak_crypto", false)
	permitted := s.value("permitted_enctypes")
	d.PermittedEnctypeIDs = parseEnctypes(permitted, d.AllowWeakCrypto)
	requested := func(name string) []int32 {
		ids := parseEnctypes(cmp.Or(s.value(name), permitted), d.AllowWeakCrypto)
		return slices.DeleteFunc(ids, func(id int32) bool { return !slices.Contains(d.PermittedEnctypeIDs, id) })
	}
	d.DefaultTktEnctypeIDs = requested("default_tkt_enctypes")
	// Request only AES session keys, because session.sign supports no other type.
	d.DefaultTGSEnctypeIDs = slices.DeleteFunc(requested("default_tgs_enctypes"), func(id int32) bool { return !isAES(id) })
	d.Canonicalize = s.boolean("canonicalize", false) && !c.noReferrals
	d.NoAddresses = s.boolean("noaddresses", true) && s.boolean("no_addresses", true)
	for _, word := range listItems(s.value("extra_addresses")) {
		if ip := net.ParseIP(word); ip != nil {
			d.ExtraAddresses = append(d.ExtraAddresses, ip)
		}
	}
	d.DNSLookupKDC = s.boolean("dns_lookup_kdc", s.boolean("dns_fallback", true))
	if limit, err := strconv.Atoi(s.value("udp_preference_limit")); err == nil {
		d.UDPPreferenceLimit = max(limit, 1) // a limit of 1 makes gokrb5 use only TCP
	}
	if lifetime, ok := parseDuration(s.value("ticket_lifetime")); ok && lifetime > 0 {
		d.TicketLifetime = lifetime
	}
	skew, ok := parseDuration(cmp.Or(s.value("clockskew"), "300"))
	if !ok {
		return errors.New("clockskew in krb5.conf is not a time; write seconds, such as 300")
	}
	d.Clockskew = skew
	return nil
}

// boolean reads a value in any of the spellings of MIT Kerberos.
func (s *section) boolean(name string, otherwise bool) bool {
	switch strings.ToLower(s.value(name)) {
	case "y", "yes", "true", "t", "1", "on":
		return true
	case "n", "no", "false", "nil", "0", "off":
		return false
	}
	return otherwise
}

// listItems splits a list at blanks and commas.
func listItems(list string) []string {
	return strings.FieldsFunc(list, func(c rune) bool { return c == ',' || unicode.IsSpace(c) })
}

// durationForms match the duration syntaxes of krb5.conf. Their capture groups are days, hours,
// minutes and seconds.
var durationForms = []*regexp.Regexp{
	regexp.MustCompile(`^(?:(\d{1,4})-)?(\d{1,6}):(\d\d?)(?::(\d\d?))?$`),
	regexp.MustCompile(`^(?:(\d{1,4})d(?:ays?)?)?(?:(\d{1,6})h(?:ours?)?)?(?:(\d{1,7})m(?:in|inutes?)?)?(?:(\d{1,9})s(?:ec|econds?)?)?$`),
}

// parseDuration reads seconds (300, 0x12c), hours and minutes (10:30, 1-10:30:00), or units (1d
// 10h30m).
func parseDuration(text string) (d time.Duration, ok bool) {
	text = strings.ToLower(text)
	number, base := text, 10
	if digits, isHex := strings.CutPrefix(text, "0x"); isHex {
		number, base = digits, 16
	}
	if seconds, err := strconv.ParseInt(number, base, 32); err == nil {
		return time.Duration(seconds) * time.Second, seconds >= 0
	}
	for _, form := range durationForms {
		groups := form.FindStringSubmatch(strings.Join(strings.Fields(text), ""))
		if groups == nil || groups[0] == "" {
			continue
		}
		for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second} {
			n, _ := strconv.Atoi(groups[i+1]) // an absent unit yields 0
			d += time.Duration(n) * unit
		}
		return d, true
	}
	return 0, false
}

// kdcsOfProperty splits java.security.krb5.kdc, a colon-separated list of hosts. A numeric item is
// the port of the preceding host.
func kdcsOfProperty(list string) (kdcs []string) {
	for _, word := range listItems(strings.ReplaceAll(list, ":", " ")) {
		if _, err := strconv.ParseUint(word, 10, 16); err == nil && len(kdcs) > 0 {
			kdcs[len(kdcs)-1] += ":" + word
			continue
		}
		kdcs = append(kdcs, word)
	}
	return kdcs
}

// kdcAddresses converts KDC entries to host:port. It skips HTTPS proxies and Unix sockets, which
// gokrb5 cannot use.
func kdcAddresses(kdcs []string) (addresses []string) {
	for _, kdc := range kdcs {
		kdc = strings.TrimSuffix(kdc, "*")
		kdc = strings.TrimPrefix(strings.TrimPrefix(kdc, "tcp/"), "udp/") // Heimdal's syntax
		if strings.Contains(kdc, "/") {
			continue
		}
		if _, _, err := net.SplitHostPort(kdc); err != nil {
			kdc = net.JoinHostPort(strings.Trim(kdc, "[]"), "88")
		}
		addresses = append(addresses, kdc)
	}
	return addresses
}

// checkKDCs returns an error if krb5.conf lists KDCs for the realm, but none is usable. Falling
// back to DNS would be wrong, because the operator may have configured an HTTPS proxy to keep the
// requests inside TLS.
func (c *configuration) checkKDCs(realm string) error {
	usable := slices.ContainsFunc(c.Realms, func(r config.Realm) bool { return r.Realm == realm && len(r.KDC) > 0 })
	if !usable && c.profile.sub("realms").sub(realm).value("kdc") != "" {
		return fmt.Errorf("the KDCs of %s in krb5.conf are HTTPS proxies or sockets, which are not supported; add a line kdc = HOST", realm)
	}
	return nil
}

// realmOf looks up a host, or its closest parent domain, in the domain_realm section. It returns ""
// if there is no entry.
func (c *configuration) realmOf(host string) string {
	domains := c.profile.sub("domain_realm")
	for name := host; name != ""; {
		_, parent, _ := strings.Cut(name, ".")
		if realm := cmp.Or(domains.value(name), domains.value("."+parent)); realm != "" {
			return realm
		}
		name = parent
	}
	return ""
}
