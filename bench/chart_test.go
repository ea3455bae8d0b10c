package main

import (
	"encoding/xml"
	"reflect"
	"testing"
)

func TestChartHasAPointForEachLoadAndSystem(t *testing.T) {
	stages, _ := choose(stages(), "L1-1k,L1-100k")
	b := &bench{results: map[string]*result{}}
	for i, r := range stages[0].rows {
		b.result(r).add(r, sample{load: load{rate: 1, p99: float64(1 + 9*i)}}, []sample{{load: load{rate: 1, p99: 100}}}, 0, 1)
	}
	type circle struct {
		X int `xml:"cx,attr"`
		Y int `xml:"cy,attr"`
	}
	var svg struct {
		Circles []circle `xml:"circle"`
	}
	err := xml.Unmarshal([]byte(chart(b.curves(stages))), &svg)
	if want := []circle{{60, 250}, {470, 140}, {60, 30}, {470, 30}}; err != nil || !reflect.DeepEqual(svg.Circles, want) {
		t.Errorf("points %v, want %v; %v", svg.Circles, want, err)
	}
}
