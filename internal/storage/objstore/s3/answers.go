package s3

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/minio/minio-go/v7/pkg/s3utils"
)

const (
	regionHeader = "X-Amz-Bucket-Region"
	// maxPrologBytes limits how much of a listing is searched for its root XML element.
	maxPrologBytes = 64 << 10
)

// errRedirected means that the store answered with a redirect that must not be followed. This
// package does not retry the request, because it would be redirected again. Callers may try again
// later.
var errRedirected = errors.New("the store redirects the request")

// answerCheck is a RoundTripper that checks redirects and listings, which minio-go would otherwise
// misinterpret.
type answerCheck struct {
	next   http.RoundTripper
	region string
}

func (a answerCheck) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := a.next.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	query := request.URL.Query()
	isListing := request.Method == http.MethodGet && (query.Has("list-type") || query.Has("uploads"))
	switch {
	case response.StatusCode == http.StatusTemporaryRedirect:
		err = a.checkRedirect(response)
	case response.StatusCode == http.StatusOK && isListing:
		err = checkListing(response)
	}
	if err != nil {
		_ = response.Body.Close()
		return nil, err
	}
	return response, nil
}

// checkRedirect accepts a redirect to another region, which Amazon sends for a new bucket. It
// refuses redirects to any other address, so that records and session tokens go only to the
// configured endpoint.
func (a answerCheck) checkRedirect(response *http.Response) error {
	target, err := response.Location()
	if err != nil {
		return nil // Without a Location header, the request is retried at the same address.
	}
	if response.Header.Get(regionHeader) == "" {
		response.Header.Set(regionHeader, s3utils.GetRegionFromURL(withoutBucket(*target)))
	}
	region := response.Header.Get(regionHeader)
	if region != "" && region != a.region || target.String() == response.Request.URL.String() {
		return nil
	}
	return fmt.Errorf("%w to %.200q; if that lasts, and the server is your store, make it the endpoint",
		errRedirected, target.Scheme+"://"+target.Host)
}

// withoutBucket removes the bucket name from the host of an Amazon S3 URL.
func withoutBucket(address url.URL) url.URL {
	address.Host = address.Host[strings.LastIndex(address.Host, ".s3")+1:]
	return address
}

// checkListing verifies the root element of a listing response, because minio-go would parse any
// other XML document as a complete, empty listing.
func checkListing(response *http.Response) error {
	var prolog bytes.Buffer
	body := response.Body
	name, err := firstElement(io.TeeReader(io.LimitReader(body, maxPrologBytes), &prolog))
	response.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(&prolog, body), body}
	switch {
	case err != nil:
		return fmt.Errorf("the answer is not a listing: %v", err)
	case name == "Error":
		// The server failed after it had sent a success status, and put the error in the body.
		response.StatusCode = http.StatusInternalServerError
	case !strings.HasPrefix(name, "List"):
		return fmt.Errorf("the answer is not a listing, but a document %.40q; check the endpoint and any proxy", name)
	}
	return nil
}

func firstElement(document io.Reader) (string, error) {
	decoder := xml.NewDecoder(document)
	for {
		token, err := decoder.Token()
		if err != nil {
			return "", err
		}
		if start, isStart := token.(xml.StartElement); isStart {
			return start.Name.Local, nil
		}
	}
}
