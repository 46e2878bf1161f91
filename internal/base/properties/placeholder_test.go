package properties

import "testing"

func TestPlaceholderIsFoundButNotInRandomPasswords(t *testing.T) {
	for secret, want := range map[string]string{
		"${ADMIN_PASSWORD}":           "${ADMIN_PASSWORD}",
		"${ADMIN_PASSWORD:-changeit}": "${ADMIN_PASSWORD}",
		"${env:PASS:-changeit}":       "${env:PASS}",
		"pre-${admin.password}-post":  "${admin.password}",
		"x${adminPassword}":           "${adminPassword}",
		"${file:/run/secrets:admin}":  "${file:/run/secrets:admin}",
		"a${mine:/run/secrets:admin}": "${mine:/run/secrets:admin}",
		"$(ADMIN_PASSWORD)":           "$(ADMIN_PASSWORD)",
		" ${pw} ":                     HiddenPlaceholder,
		"${mine:admin}":               HiddenPlaceholder,
		"{{ vault_admin }}":           HiddenPlaceholder,
		"{{.Values.password}}":        HiddenPlaceholder,
		"${{ secrets.ADMIN }}":        HiddenPlaceholder,
		"":                            "",
		"pa${ss}word":                 "",
		"x9${Qz:1}k":                  "",
		"${9#kL!}":                    "",
		"ab${cd":                      "",
		"${{self}}":                   "",
		"$2a$10$N9qo8uLOickgx2ZMRZoM": "",
	} {
		shown, found := Placeholder(secret)
		if found != (want != "") || found && shown != want {
			t.Errorf("%q: found %v, shown as %q; want %q", secret, found, shown, want)
		}
	}
	if shown, _ := AnyPlaceholder("User:a;User:${b}"); shown != "${b}" {
		t.Errorf("in a text that is no secret: %q, want ${b}", shown)
	}
}
