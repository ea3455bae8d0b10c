package main

import (
	"bytes"
	"os"
	"regexp"
	"strings"
	"time"

	cdx "github.com/CycloneDX/cyclonedx-go"
	"github.com/CycloneDX/cyclonedx-gomod/pkg/generate/bin"
	"github.com/rs/zerolog"
)

// makeSBOM lists the modules that the binary itself names, the libraries of the console, and the version of Go.
func makeSBOM(t target, _ contents) ([]byte, error) {
	// Long package URLs would name the architecture of the machine that packs.
	generator, err := bin.NewGenerator(t.binaryPath(), bin.WithShortPURLS(true),
		bin.WithIncludeStdlib(true), bin.WithVersionOverride("v"+t.version), bin.WithLogger(zerolog.Nop()))
	if err != nil {
		return nil, err
	}
	bom, err := generator.Generate()
	if err != nil {
		return nil, err
	}
	if err := addConsoleLibraries(bom); err != nil {
		return nil, err
	}
	bom.Metadata.Timestamp = t.time.Format(time.RFC3339)
	bom.Metadata.Component.Licenses = &cdx.Licenses{{License: &cdx.License{ID: license}}}
	var b bytes.Buffer
	err = cdx.NewBOMEncoder(&b, cdx.BOMFileFormatJSON).SetPretty(true).EncodeVersion(bom, cdx.SpecVersion1_6)
	return b.Bytes(), err
}

var consoleLibrary = regexp.MustCompile(`(?m)^== (\S+) (\S+):`)

func addConsoleLibraries(bom *cdx.BOM) error {
	notices, err := os.ReadFile(consoleNotices)
	for _, m := range consoleLibrary.FindAllStringSubmatch(string(notices), -1) {
		url := "pkg:npm/" + strings.ReplaceAll(m[1], "@", "%40") + "@" + m[2]
		*bom.Components = append(*bom.Components, cdx.Component{BOMRef: url, Type: cdx.ComponentTypeLibrary, Name: m[1], Version: m[2], PackageURL: url})
	}
	return err
}
