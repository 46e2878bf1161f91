// Prints java.txt. Run it with Java 19 or later: java Print.java > java.txt
public class Print {
    static void print(double d, float f) {
        System.out.printf("64 %x %s%n", Double.doubleToLongBits(d), d);
        System.out.printf("32 %x %s%n", Float.floatToIntBits(f), f);
    }

    public static void main(String[] args) {
        double[] edges = {0, -0.0, 0.5, 1, -1, 100, 1024, 123456.5, 1e-3, 5e-4, 1.25e-4, 1e7, 1.5e10, 1e23, 2e23,
            12.5, 2e7, 9999999, 1e-4, -1234567890123.0, 1.5e300,
            Double.NaN, Double.POSITIVE_INFINITY, Double.NEGATIVE_INFINITY};
        for (double d : edges) {
            print(d, (float) d);
            print(Math.nextDown(d), Math.nextDown((float) d));
        }
        var random = new java.util.Random(1);
        for (int i = 1; i <= 25; i++) {
            print(i * Double.MIN_VALUE, i * Float.MIN_VALUE);
            print(Double.longBitsToDouble(random.nextLong()), Float.intBitsToFloat(random.nextInt()));
        }
    }
}
