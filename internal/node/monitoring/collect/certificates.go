package collect

import (
	"strings"

	"gregor/internal/auth/tls"
	"gregor/internal/base/metrics"
)

// Certificates adds the expiry time of each certificate to the metrics page. It works without a
// running node.
func Certificates(page *metrics.Page, certificates []tls.Used) {
	if len(certificates) == 0 {
		return
	}
	expiry := page.Add("gregor_certificate_expiry_timestamp_seconds")
	for _, c := range certificates {
		labels := metrics.Label("role", c.Role()).With("subject", tls.DN(c.RawSubject)).With("issuer", tls.DN(c.RawIssuer))
		expiry.Int(labels.With("serial", c.SerialNumber.Text(16)).With("use", strings.Join(c.Uses, ", ")), c.NotAfter.Unix())
	}
}
