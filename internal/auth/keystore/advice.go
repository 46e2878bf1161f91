package keystore

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"gregor/internal/base/pemfile"
	"gregor/internal/base/words"
)

// An error that suggests a command ends with "run: " and the command, so that it is easy to copy.
// The commands prompt for passwords, and never contain one.

// unsupportedError reports an encryption or MAC scheme that this package does not support, but that
// openssl may be able to convert.
type unsupportedError string

func (e unsupportedError) Error() string { return string(e) }

// convert returns an error whose message tells the user how to convert the store to a supported
// format. The suggested shell command writes a copy next to the original file. The command argument
// is a format string that receives the source and target paths.
func (r *reader) convert(cause, extension, settings, command string) error {
	from := words.Path(r.Path)
	if from == "" {
		from = "saved.pem"
		cause += "; save the text as " + from
	}
	to := strings.TrimSuffix(from, filepath.Ext(from)) + "-converted" + extension
	command = fmt.Sprintf(command, words.Command(from), words.Command(to))
	return fmt.Errorf("%s; use %s instead%s. To make it, run: %s", cause, to, settings, command)
}

func (r *reader) convertToPEM(cause, command string) error {
	return r.convert(cause, ".pem", " with "+r.Names.Type+"=PEM", command)
}

// convertPKCS12 returns an error whose message suggests an openssl command. The command extracts
// the keys or certificates of a PKCS12 store to PEM.
func (r *reader) convertPKCS12(cause string) error {
	command := "openssl pkcs12"
	if r.needsLegacy {
		command += " -legacy"
	}
	if r.wantsKeys {
		return r.convert(cause, ".pem", " with "+r.Names.Type+"=PEM and "+r.Names.KeyPassword, command+" -in %s -out %s")
	}
	return r.convert(cause, ".pem", " with "+r.Names.Type+"=PEM, if all certificates in it are to be trusted",
		command+" -nokeys -in %s -out %s")
}

// withConversion adds a conversion command to an unsupportedError. It returns other errors
// unchanged.
func (r *reader) withConversion(err error) error {
	var unsupported unsupportedError
	switch {
	case !errors.As(err, &unsupported):
		return err
	case r.form == formPKCS12:
		r.needsLegacy = true // an unknown algorithm may need openssl's legacy provider
		return r.convertPKCS12(err.Error())
	case r.form != formPEM:
		return err
	}
	command := "openssl pkcs8 -provider default -provider legacy -topk8 -v2 aes-256-cbc -in %[1]s -out %[2]s"
	if r.Path != "" {
		command += " && sed -n '/BEGIN CERTIFICATE/,/END CERTIFICATE/p' %[1]s >>%[2]s"
	}
	return r.convert(err.Error(), ".pem", "", command)
}

func (r *reader) refuseBCFKS() error {
	return r.convert("BCFKS stores of Bouncy Castle are not supported", ".p12", " with "+r.Names.Type+"=PKCS12",
		"keytool -importkeystore -srckeystore %s -srcstoretype BCFKS -destkeystore %s -deststoretype PKCS12"+
			" -providerclass org.bouncycastle.jcajce.provider.BouncyCastleFipsProvider -providerpath bc-fips.jar")
}

// refuseDamagedBlock returns the error for a damaged PEM block. For a multi-line block in a trust
// store file, the error includes a command that removes the block.
func (r *reader) refuseDamagedBlock(b pemfile.Block) error {
	cause := b.Damage()
	if r.Path == "" || r.wantsKeys || b.LastLine <= b.FirstLine {
		return errors.New(cause + "; restore it")
	}
	return r.convert(cause, ".pem", ", if you cannot restore the block and do not need it",
		fmt.Sprintf("sed %d,%dd %%s >%%s", b.FirstLine, b.LastLine))
}

// needsNewKey is the error for a key or a certificate that no conversion makes usable.
func needsNewKey(cause string) error {
	return errors.New(cause + "; no conversion helps, so get a new certificate for a key of RSA, EC (P-256, P-384, P-521) or Ed25519." +
		" To make a key and the request for your authority, run: openssl req -newkey rsa:3072 -nodes -keyout new.key -out new.csr")
}
