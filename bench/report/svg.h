// Builds an SVG image from the few shapes that the charts need, on a white background and in one
// font. Coordinates are pixels from the top left corner. The classes are not thread-safe.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace beachdb::bench {

struct Point {
  double x;
  double y;
};

enum class Anchor : unsigned char { kLeft, kMiddle, kRight };  // horizontal alignment of text

class Svg {
 public:
  Svg(double width, double height);

  void Box(Point corner, double width, double height, std::string_view colour);
  void Stroke(Point from, Point to, std::string_view colour, double width = 1);
  void Path(std::span<const Point> points, std::string_view colour);
  void Dot(Point centre, double radius, std::string_view colour);
  void Ring(Point centre, double radius, std::string_view colour);
  // Draws `text`, centred vertically on `middle.y`. Special characters are escaped for XML.
  void Text(Point middle, std::string_view text, Anchor anchor = Anchor::kLeft, int size = 12,
            std::string_view colour = "#222222");

  std::string Finish() const { return body_ + "</svg>\n"; }

 private:
  std::string body_;
};

// Maps values to pixel positions, with `low` at `at_low` and `high` at `at_high`. Values outside
// that range are clamped.
class Scale {
 public:
  enum class Kind : unsigned char { kLinear, kLog };
  // `low` must be less than `high`, and positive for kLog.
  Scale(Kind kind, double low, double high, double at_low, double at_high);
  double At(double value) const;
  double low() const { return low_; }
  double high() const { return high_; }

 private:
  double Position(double value) const;

  const Kind kind_;
  const double low_;
  const double high_;
  const double at_low_;
  const double at_high_;
};

}  // namespace beachdb::bench
